package trial

import (
	"context"
	"slices"
	"time"

	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// This file has the only code that deletes a key of the service. It does so in two ways. A fault loses the very keys
// that a request has won. And instead of waiting for a key to expire, lockcost skips that time.

// claims returns the keys that the requests have won, and that still exist.
func (t *Trial) claims() []verdict.Claim {
	t.Service.Redis.Sync()
	return t.Profile.Claims(t.Run())
}

// LoseClaims deletes those keys, as a flush or an eviction does.
func (t *Trial) LoseClaims(ctx context.Context) error {
	var keys []trace.LiveKey
	for _, c := range t.claims() {
		keys = append(keys, c.LiveKey)
	}
	return t.remove(ctx, keys, trace.Lost)
}

// leftLocks returns the claims that a serial run would have released.
func (t *Trial) leftLocks() (keys []trace.LiveKey) {
	for _, c := range t.claims() {
		if c.Lock.Released {
			keys = append(keys, c.LiveKey)
		}
	}
	return keys
}

// expiring returns the keys with a TTL that the requests have written, in the order in which they expire.
func (t *Trial) expiring() []trace.LiveKey {
	claims := t.claims()
	keys := slices.DeleteFunc(t.Log().Keys(), func(k trace.LiveKey) bool {
		renewed := slices.ContainsFunc(claims, func(c verdict.Claim) bool { return c.Key == k.Key })
		return k.TTL == 0 || k.Written.Background() && !renewed
	})
	slices.SortStableFunc(keys, func(a, b trace.LiveKey) int { return int(a.Expiry() - b.Expiry()) })
	return keys
}

// SkipTime deletes the keys that would expire within d.
func (t *Trial) SkipTime(ctx context.Context, d time.Duration) error {
	return t.skipUntil(ctx, t.Log().Last().At+d)
}

// skipUntil deletes the keys that would have expired at a time in the log.
func (t *Trial) skipUntil(ctx context.Context, at time.Duration) error {
	due := slices.DeleteFunc(t.expiring(), func(k trace.LiveKey) bool { return k.Expiry() > at })
	return t.remove(ctx, due, trace.LeaseEnded)
}

// Outwait finds the key that expires first among those for which waitsFor returns true, and deletes it together with
// the keys that would expire before it. It reports whether it found one. It ignores keys with a TTL of verdict.MaxLease
// or more, except those of a rate limit, and does nothing once a lock has been seen to be renewed.
func (t *Trial) Outwait(ctx context.Context, waitsFor func(trace.LiveKey) bool) (bool, error) {
	keys := t.expiring()
	i := slices.IndexFunc(keys, func(k trace.LiveKey) bool {
		return waitsFor(k) && (k.TTL < verdict.MaxLease || t.Profile.LimitsRate(t.Log(), k.Name))
	})
	if i < 0 || t.Log().Of(trace.KeptAlive).Any() {
		return false, nil
	}
	return true, t.skipUntil(ctx, keys[i].Expiry())
}

// NoteLeftLock logs a lock that a request could have released but has not, and whether its lease is still being
// renewed. Finding that out takes a part of the lease, so once the answer has been no, it is not asked again.
func (t *Trial) NoteLeftLock(ctx context.Context) {
	const longest = 11 * time.Second    // Redisson renews every 10 s
	if t.Log().Of(trace.HungUp).Any() { // no answer shows that the request has ended
		t.Wait(ctx, SilentAfter, func() bool { return t.leftLocks() == nil })
	}
	locks := slices.DeleteFunc(t.leftLocks(), func(k trace.LiveKey) bool { return k.TTL == 0 })
	prevented := t.Log().To(trace.Redis).Interrupted() || t.Log().Of(trace.Killed, trace.Promoted).Any()
	if len(locks) == 0 || prevented || !t.A.Running() || !t.B.Running() {
		return
	}
	since := t.Record(trace.Event{Kind: trace.LeftOver, Key: locks[0].Key})
	if t.Runner.Profile.RenewsNoLeftLock || t.Service.Start == "" {
		return
	}
	renewed := t.Wait(ctx, min(locks[0].TTL*2/3, longest), func() bool {
		run := t.Run()
		return run.Log.After(since.Index).Where(func(e trace.Event) bool { return t.Profile.Renews(run, e) }).Any()
	})
	if t.Runner.Profile.RenewsNoLeftLock = !renewed; renewed {
		t.Record(trace.Event{Kind: trace.KeptAlive})
	}
}

// remove deletes keys, and logs an event of the given kind for each.
func (t *Trial) remove(ctx context.Context, keys []trace.LiveKey, kind trace.EventKind) error {
	for _, k := range keys {
		if err := t.Service.Redis.Delete(ctx, k.Key, func() { t.Record(trace.Event{Kind: kind, Key: k.Key}) }); err != nil {
			return err
		}
	}
	return nil
}

// IsLeftLock reports whether a key is a claim that a serial run would have released.
func (t *Trial) IsLeftLock(k trace.LiveKey) bool {
	return slices.ContainsFunc(t.leftLocks(), func(lock trace.LiveKey) bool { return lock.Key == k.Key })
}
