package session_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
)

func TestLock_HealthyEnsemble(t *testing.T) {
	forEachService(t, env.Spec{}, func(t *testing.T, s *fixture) {
		for name, test := range map[string]func(*testing.T, *fixture){
			"lock and unlock":      testLockUnlock,
			"key escaping":         testKeyEscaping,
			"mutual exclusion":     testMutualExclusion,
			"FIFO":                 testFIFO,
			"canceled waiter":      testCanceledWaiter,
			"already canceled":     testAlreadyCanceled,
			"canceled mid-attempt": testCanceledMidAttempt,
			"minter":               testMinter,
			"check and remove":     testCheckAndRemoveAll,
			"close":                testClose,
		} {
			t.Run(name, func(t *testing.T) { test(t, s) })
		}
	})
}

func testLockUnlock(t *testing.T, s *fixture) {
	locker := s.open(t, longSession)
	other := s.open(t, longSession)
	key := t.Name()
	var last uint64
	for range 5 {
		lease := must(locker.TryLock(testContext(t), key, 0))(t)
		wantLaterToken(t, lease.Token(), last)
		last = lease.Token()
		wantRefused(t, locker, key, "held")
		wantRefused(t, other, key, "held")
		s.wantQueueLen(t, key, 1)
		if lease.Alive() == nil || lease.Alive().Err() != nil {
			t.Error("the lease is not alive")
		}
		noError(t, lease.Unlock(testContext(t)))
		wantKind(t, lease.Unlock(testContext(t)), "lost")
		s.wantQueueLen(t, key, 0)
	}
	wantRefused(t, locker, "", "other")
}

// Keys may contain any character and never nest.
func testKeyEscaping(t *testing.T, s *fixture) {
	locker := s.open(t, longSession)
	for _, key := range []string{"a", "a/b", "a/b/", "/a", "a%2Fb", ".", "..", "%counter", "/counter", "ü \x00\n"} {
		must(locker.TryLock(testContext(t), key, 0))(t)
	}
}

// Callers in two sessions contend for one lock. Tokens must increase in grant order.
func testMutualExclusion(t *testing.T, s *fixture) {
	const callers, iterations = 8, 4
	var holders, grants int // protected only by the lock under test
	var last uint64
	var wg sync.WaitGroup
	for range 2 {
		locker := s.open(t, longSession)
		for i := range callers {
			wg.Go(func() {
				for range iterations {
					ctx := testContext(t)
					lease, err := acquire(ctx, locker, t.Name(), i%2 == 0)
					if err != nil {
						t.Error(err)
						return
					}
					holders++
					if holders != 1 || lease.Token() <= last {
						t.Errorf("%d hold the lock; token = %d, want above %d", holders, lease.Token(), last)
					}
					last = lease.Token()
					grants++
					holders--
					if err := lease.Unlock(ctx); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
	}
	wg.Wait()
	if grants != 2*callers*iterations {
		t.Errorf("%d grants, want %d", grants, 2*callers*iterations)
	}
	s.wantQueueLen(t, t.Name(), 0)
}

// acquire calls Lock, after up to three calls to TryLock if try is set.
func acquire(ctx context.Context, locker lock.Queuer, key string, try bool) (lock.Lease, error) {
	for range 3 {
		if !try {
			break
		}
		if lease, err := locker.TryLock(ctx, key, 0); !errors.Is(err, lock.ErrHeld) {
			return lease, err
		}
	}
	return locker.Lock(ctx, key, 0)
}

// addWaiters queues n waiters behind the holder, in order.
func (s *fixture) addWaiters(t *testing.T, lockers []lock.Queuer, key string, n int) []<-chan grant {
	t.Helper()
	var waiting []<-chan grant
	for i := range n {
		waiting = append(waiting, lockAsync(testContext(t), lockers[i%len(lockers)], key))
		s.awaitQueueLen(t, key, i+2)
	}
	return waiting
}

func testFIFO(t *testing.T, s *fixture) {
	one := s.open(t, longSession)
	two := s.open(t, longSession)
	lease := must(one.TryLock(testContext(t), t.Name(), 0))(t)
	for i, next := range s.addWaiters(t, []lock.Queuer{one, two}, t.Name(), 6) {
		wantRefused(t, two, t.Name(), "held")
		token := lease.Token()
		noError(t, lease.Unlock(testContext(t)))
		lease = awaitGrant(t, next)
		wantLaterToken(t, lease.Token(), token)
		s.wantQueueLen(t, t.Name(), 6-i)
	}
	noError(t, lease.Unlock(testContext(t)))
}

// A canceled waiter leaves the queue, and its successor still waits for the holder.
func testCanceledWaiter(t *testing.T, s *fixture) {
	one := s.open(t, longSession)
	two := s.openAt(t, s.servers[:1], longSession) // so that awaitReplies asks the waiter's server
	lease := must(one.TryLock(testContext(t), t.Name(), 0))(t)
	ctx, leave := context.WithCancel(testContext(t))
	canceled := lockAsync(ctx, two, t.Name())
	s.awaitQueueLen(t, t.Name(), 2)
	next := lockAsync(testContext(t), two, t.Name())
	s.awaitQueueLen(t, t.Name(), 3)
	awaitReplies(t, two)
	leave()
	g := awaitResult(t, canceled)
	if !errors.Is(g.err, lock.ErrHeld) || !errors.Is(g.err, context.Canceled) || lock.Kind(g.err) != "held" {
		t.Errorf("the canceled waiter got %v, want ErrHeld and %v", g.err, context.Canceled)
	}
	s.awaitQueueLen(t, t.Name(), 2)
	select {
	case g := <-next:
		t.Fatalf("the successor got %v while the lock was held", g)
	case <-time.After(50 * time.Millisecond):
	}
	noError(t, lease.Unlock(testContext(t)))
	noError(t, awaitGrant(t, next).Unlock(testContext(t)))
	retrying := lock.Retry(one, time.Second)
	lease = must(two.TryLock(testContext(t), t.Name(), 0))(t)
	wantRefused(t, retrying, t.Name(), "held")
	s.awaitQueueLen(t, t.Name(), 1)
	noError(t, lease.Unlock(testContext(t)))
}

func testAlreadyCanceled(t *testing.T, s *fixture) {
	locker := s.open(t, longSession)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := locker.TryLock(ctx, t.Name(), 0); !errors.Is(err, context.Canceled) || lock.Kind(err) != "canceled" {
		t.Errorf("TryLock = %v, want context.Canceled, of kind canceled", err)
	}
	if _, err := locker.Lock(ctx, t.Name(), 0); !errors.Is(err, context.Canceled) {
		t.Errorf("Lock = %v, want context.Canceled", err)
	}
	s.wantQueueLen(t, t.Name(), 0)
}

// Cancellation at any point of an attempt leaves no orphaned entry.
func testCanceledMidAttempt(t *testing.T, s *fixture) {
	locker := s.open(t, longSession)
	key := t.Name()
	for i := range 60 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i)*100*time.Microsecond)
		lease, err := locker.TryLock(ctx, key, 0)
		if err == nil {
			<-ctx.Done()
			err = lease.Unlock(ctx) // with an expired context
		}
		if err != nil && !lock.Expired(ctx) && !errors.Is(err, lock.ErrHeld) {
			t.Error(err)
		}
		cancel()
	}
	s.awaitQueueLen(t, key, 0)
}

func testMinter(t *testing.T, s *fixture) {
	minters := []lock.Minter{s.open(t, longSession).(lock.Minter), s.open(t, longSession).(lock.Minter)}
	var last uint64
	for i := range 10 {
		token := must(minters[i%2].Mint(testContext(t)))(t)
		wantLaterToken(t, token, last)
		last = token
	}
	seen := make(chan uint64, 100)
	var wg sync.WaitGroup
	for i := range cap(seen) {
		wg.Go(func() {
			token, err := minters[i%2].Mint(testContext(t))
			if err != nil {
				t.Error(err)
			}
			seen <- token
		})
	}
	wg.Wait()
	close(seen)
	unique := map[uint64]bool{}
	for token := range seen {
		if unique[token] || token <= last {
			t.Errorf("token %d was minted before", token)
		}
		unique[token] = true
	}
}

func testCheckAndRemoveAll(t *testing.T, s *fixture) {
	client := s.open(t, longSession)
	noError(t, client.Check(testContext(t)))
	var leases []lock.Lease
	for _, key := range []string{t.Name() + "/1", t.Name() + "/2"} {
		leases = append(leases, must(client.TryLock(testContext(t), key, 0))(t))
	}
	must(client.(lock.Minter).Mint(testContext(t)))(t)
	noError(t, client.RemoveAll(testContext(t)))
	for _, lease := range leases {
		wantKind(t, lease.Unlock(testContext(t)), "lost")
	}
	noError(t, client.RemoveAll(testContext(t)))
	noError(t, client.Check(testContext(t))) // recreates the root
}

func testClose(t *testing.T, s *fixture) {
	client := s.open(t, longSession)
	lease := must(client.TryLock(testContext(t), t.Name(), 0))(t)
	noError(t, client.Close())
	s.wantQueueLen(t, t.Name(), 0)
	wantKind(t, context.Cause(lease.Alive()), "lost")
	wantKind(t, lease.Unlock(testContext(t)), "lost")
	wantRefused(t, client, t.Name(), "closed")
}
