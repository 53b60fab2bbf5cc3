package lock

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Minter mints fencing tokens. Each is greater than 0 and greater than all
// earlier ones.
type Minter interface {
	Mint(ctx context.Context) (uint64, error)
}

// ErrMint: the lock was granted, but we got no token for it, so we released the
// lock.
var ErrMint = errors.New("no fencing token for the lock")

// mintingLocker gets locks from one service and tokens from another.
type mintingLocker struct {
	locker Locker
	minter Minter
}

// WithMinter returns a locker that adds minter's tokens to locker's locks. It
// mints a token only after the lock is granted, so that tokens have the order
// of the grants. It takes locker's round trips and then minter's. If minting
// fails, it releases the lock and returns an ErrMint.
func WithMinter(locker Locker, minter Minter) Locker {
	return mintingLocker{locker: locker, minter: minter}
}

// TryLock takes the lock, then mints a token.
func (m mintingLocker) TryLock(ctx context.Context, key string, ttl time.Duration) (Lease, error) {
	lease, err := m.locker.TryLock(ctx, key, ttl)
	if err != nil {
		return nil, err
	}
	token, err := m.minter.Mint(ctx)
	if err == nil && token == 0 {
		err = errors.New("the minter gave 0, which is no token")
	}
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrMint, err)
		if unlockErr := lease.Unlock(ctx); unlockErr != nil { // has its own time limit if ctx is over
			err = WithCleanupError(err, unlockErr)
		}
		return nil, err
	}
	return tokenLease{Lease: lease, token: token}, nil
}

type tokenLease struct {
	Lease
	token uint64
}

// Token returns the minter's token.
func (l tokenLease) Token() uint64 { return l.token }
