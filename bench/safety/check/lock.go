package check

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// keyUse is how the service has used a key in a trial.
type keyUse struct {
	key
	conditional bool          // it was set only if it was free
	counter     bool          // it was incremented, as a rate limit is
	lease       time.Duration // its first time to live; 0 for none
}

// use summarizes how the commands in l have written the key k.
func (l events) use(k key) keyUse {
	u := keyUse{key: k}
	for _, e := range l.on(k).of(commanded) {
		if c := e.command; c.args[1] == k.name {
			u.conditional = u.conditional || c.conditional()
			u.counter = u.counter || c.is("incr", "incrby")
			if u.lease == 0 {
				u.lease = c.lease(e.at)
			}
		}
	}
	return u
}

// createdKeys returns the keys that were created, each once.
func (l events) createdKeys() (keys []key) {
	for _, e := range l.of(created) {
		if !slices.Contains(keys, e.key) {
			keys = append(keys, e.key)
		}
	}
	return keys
}

var lockName = regexp.MustCompile(`(?i)(^|[^bc])lock|mutex`) // but not block or clock

// excludes reports whether the key could keep a second request out, judging by how it was set or by its name.
func (u keyUse) excludes() bool { return u.conditional && !u.counter || lockName.MatchString(u.name) }

// lock describes the Redis key that the service uses as its lock. Its methods accept a nil receiver, which
// stands for a service without a lock.
type lock struct {
	keyUse                 // how the first order used the key
	label   string         // the key, with {order} in place of the ID
	pattern *regexp.Regexp // matches the lock's key for any order
}

// findLock returns the key that is most likely the lock in a trial with one request, or nil. If name
// is not empty, only keys that match it count.
func findLock(l events, order, name string) *lock {
	call := l.of(called)[0]
	var best *lock
	bestScore := 0
	for _, k := range l.before(call).createdKeys() {
		use, label := l.use(k), withPlaceholder(k.name, order)
		score, pattern := lockScore(l.on(k).after(call), use, label), keyPattern(shape(label))
		if name != "" {
			pattern = keyPattern(strings.ReplaceAll(name, "{order}", "*"))
			score++
			if !pattern.MatchString(k.name) {
				continue
			}
		}
		if score > bestScore {
			best, bestScore = &lock{use, label, pattern}, score
		}
	}
	return best
}

// lockScore rates how much a key looks like a lock. later holds what happened to the key after the call to the
// provider. The score is 0 for a cache entry or a rate limit.
func lockScore(later events, use keyUse, label string) (score int) {
	if !use.excludes() && (!use.counter || !later.of(deleted).any()) { // a rate limit is never deleted
		return 0
	}
	if later.of(commanded).any() {
		score++ // probably a release, even if the lock had already expired
	}
	if later.of(deleted).any() {
		score += 2
	}
	if strings.Contains(label, "{order}") {
		score += 3
	}
	if lockName.MatchString(label) {
		score += 2
	}
	return score
}

// withPlaceholder replaces the last occurrence of the order's ID in the name of a key with {order}.
func withPlaceholder(name, order string) string {
	last := regexp.MustCompile(`^(.*\D|)` + regexp.QuoteMeta(order) + `(\D.*|)$`)
	return last.ReplaceAllString(name, "${1}{order}${2}")
}

var identifier = regexp.MustCompile(`\{order\}|[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|` +
	`[[:alnum:]]*\d[[:alnum:]]*`)

// shape returns label with * in place of every part that may differ between orders, such as a number, a UUID or a hash.
func shape(label string) string {
	label = base64Hash.ReplaceAllStringFunc(label, func(s string) string {
		if s == strings.ToLower(s) || s == strings.ToUpper(s) || strings.Contains(label, "{order}") {
			return s
		}
		return "*"
	})
	return identifier.ReplaceAllString(label, "*")
}

var base64Hash = regexp.MustCompile(`[\w+/-]{22,}=*`)

// keyPattern compiles a name in which * stands for an ID. An ID has no colon, so that order:* does
// not match order:7:cache.
func keyPattern(name string) *regexp.Regexp {
	return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(name), `\*`, `[^:]+`) + "$")
}

func (k *lock) matches(other key) bool {
	return k != nil && other.db == k.db && k.pattern.MatchString(other.name)
}

// events selects the events in l that concern the lock's key.
func (k *lock) events(l events) events {
	return l.where(func(e event) bool { return k.matches(e.key) })
}

// held reports whether the lock exists at the end of l.
func (k *lock) held(l events) bool { return slices.ContainsFunc(k.events(l).createdKeys(), l.exists) }

// exclusive returns the lock's keys, and all others that could keep a second request out. Faults apply to
// all of them, so that a wrong guess about which is the lock does not make a service look safe.
func (k *lock) exclusive(l events) []key {
	return slices.DeleteFunc(l.createdKeys(), func(other key) bool {
		return !k.matches(other) && !l.use(other).excludes()
	})
}

// sameCommand is the longest time between two events that are assumed to come from the same command or round trip.
const sameCommand = 50 * time.Millisecond

// renewals selects the events that renewed the lease of an existing lock.
func (k *lock) renewals(l events) events {
	l = k.events(l)
	return l.of(leased).where(func(e event) bool {
		return e.at.Sub(l.on(e.key).of(created).before(e).last().at) > sameCommand
	})
}

// renewed reports whether the holder renews its lease, or returns nil if the log does not tell.
func (k *lock) renewed(l events) *bool {
	if l.of(paused, killed, leftOver).any() {
		return nil // lockcost has changed the lease itself, which would look like a renewal
	}
	if k.renewals(l).any() {
		return new(true)
	}
	if k.events(l).of(expired).any() {
		return new(false)
	}
	return nil
}
