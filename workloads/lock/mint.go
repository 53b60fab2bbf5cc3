package lock

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Minter issues fencing tokens, which are positive and strictly increasing.
type Minter interface {
	Mint(ctx context.Context) (uint64, error)
}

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

func (m mintingLocker) TryLock(ctx context.Context, key string, ttl time.Duration) (Lease, error) {
	lease, err := m.locker.TryLock(ctx, key, ttl)
	if err != nil {
		return nil, err
	}
	token, err := m.minter.Mint(ctx)
	if err == nil && token == 0 {
		err = errors.New("minter returned the invalid token 0")
	}
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrMint, err)
		if unlockErr := lease.Unlock(ctx); unlockErr != nil { // Unlock works even if ctx is done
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

func (l tokenLease) Token() uint64 { return l.token }

func (l tokenLease) LeaseTime() time.Duration { return LeaseTime(l.Lease) }
