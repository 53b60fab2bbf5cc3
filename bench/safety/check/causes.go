package check

import (
	"fmt"
	"time"

	"lockcost/results"
	"lockcost/results/units"
)

func bug(name, text string) results.Cause {
	return results.Cause{Name: name, Kind: results.CauseBug, Text: text}
}
func guard(name, text string) results.Cause {
	return results.Cause{Name: name, Kind: results.CauseGuard, Text: text}
}
func limit(name, text string) results.Cause {
	return results.Cause{Name: name, Kind: results.CauseLimit, Text: text}
}

// Causes that are mistakes in the lock code.
var (
	releasedBeforeCommit = bug("released-before-commit",
		"The lock was released before the charge was committed. Release it after the transaction.")
	releasedEarly = bug("released-before-payment",
		"The lock was released before the provider had replied. Hold it until the charge is committed.")
	releaseWithoutOwner = bug("release-without-owner-check",
		"One request deleted the lock of another. Store a unique value in the lock, and delete it, in a script, "+
			"only if it still has that value.")
	ignoredRedisError = bug("ignored-redis-error",
		"The service paid without the lock when Redis was down. Refuse the request if the lock cannot be taken.")
	ignoredLock = bug("ignored-lock",
		"A request paid although it did not hold the lock. Check the result of the acquire, also after a timeout "+
			"or an error, and give each request its own owner.")
	lockNotAtomic = bug("lock-not-atomic",
		"The lock is read and then set, so two requests both found it free. Take it with one SET … NX PX.")
	staleRead = bug("stale-read",
		"The second request read the order before it had the lock, and relied on that. Read the order again once "+
			"the lock is held, in a transaction that begins after it.")
	noPaidCheck = bug("no-paid-check",
		"The service calls the provider for an order that is already paid. Read the order once the lock is held, "+
			"and stop if it is paid.")
	lockNeverExpires = bug("lock-never-expires",
		"The lock has no lease, so the order stays locked after its holder has died. Take it with SET … NX PX.")
	lockRenewedForever = bug("lock-renewed-forever",
		"After the payment had failed, the lock was not released, and its lease is still renewed. "+
			"Release it on every path.")
	lockNotReleased = bug("lock-not-released",
		"The lock was not released after the decline, so another card has to wait for its lease. "+
			"Release it on every path.")
)

func lockKeysDiffer(keys []key) results.Cause {
	return bug("lock-keys-differ", fmt.Sprintf(
		"The requests took different locks, %s and %s. Derive the lock's name from the order alone.",
		keys[0].name, keys[1].name))
}

func leaseTooShort(lease time.Duration) results.Cause {
	return bug("lease-too-short", fmt.Sprintf(
		"The lease is only %s, and ended during the payment. Check its unit: PX takes milliseconds, and EX seconds.",
		units.Lease(int64(lease))))
}

func leaseTooLong(lease time.Duration) results.Cause {
	return bug("lease-too-long", fmt.Sprintf(
		"The order stays locked for %s after its holder has died. Check the lease's unit: EX takes seconds, "+
			"and PX milliseconds.", units.Lease(int64(lease))))
}

// Causes that can occur with a correct lock too.
var (
	holderPaused = limit("holder-paused",
		"The lease ended while its holder was paused, as in a long garbage collection. No lock can prevent that.")
	holderKilled = limit("holder-killed",
		"The holder died after the payment and before it recorded the charge. No lock can prevent that.")
	replyLost = limit("reply-lost",
		"The service could not know that the payment had succeeded. No lock can prevent that.")
	lostInFailover = limit("lost-in-failover",
		"The lock was lost in the failover, because Redis replicates asynchronously. WAIT makes that rarer.")
)

func leaseEnded(lease time.Duration) results.Cause {
	return limit("lease-ended", fmt.Sprintf(
		"The lease of %s ended before the holder was done. Renewing it makes that rarer.", units.Lease(int64(lease))))
}

func gaveUp(after time.Duration) results.Cause {
	return limit("provider-timeout", fmt.Sprintf(
		"The service stopped waiting for the provider after %s, but the payment went through. "+
			"No lock can prevent that.", units.Duration(int64(after))))
}

const twoCards = "Create one payment intent for each order, and confirm it with either card. " +
	"Or put an attempt number in the key, and raise it only when that attempt was declined."

// Causes that are missing or wrong safeguards.
var (
	noExclusion = guard("no-lock",
		"Nothing kept the second request out while the first was paying, and no lock was seen in Redis.")
	noKey = guard("no-key",
		"The provider got no idempotency key. Send one that is derived from the order.")
	keysDiffer = guard("keys-differ",
		"The payments had different idempotency keys; if you pass none, Stripe's libraries generate one for each call. "+
			"Create one payment intent for each order, with a key that is derived from the order, and confirm it in a "+
			"separate call. Without intents, add an attempt number to that key, and raise it only after a decline.")
	intentsDiffer = guard("intents-differ",
		"Each request created a payment intent of its own. Create it with an idempotency key that is derived from "+
			"the order.")
	keyReusedAfterDecline = guard("key-reused-after-decline",
		"The second card was sent with the idempotency key of the declined one, which the provider does not accept. "+
			twoCards)
	parametersDiffer = guard("parameters-differ",
		"The retry had the same idempotency key but other parameters, which the provider rejects. "+
			"Leave timestamps and request IDs out of the call.")
	recordNeedsRedis = guard("record-needs-redis",
		"Redis failed after the payment, and the charge was not recorded. Commit it before the next call to Redis, "+
			"or catch that error.")
	declineIgnored = guard("decline-ignored",
		"The card was declined, but the charge was recorded. Record it only if the payment has succeeded.")
	notResumed = guard("not-resumed",
		"No retry finished the interrupted payment. This happens if a status such as \"processing\" is never reset. "+
			"Let a retry "+
			"repeat the call with the same key. If a job of yours reconciles such orders later, add this check to --accept.")
	noUniqueRecord = guard("no-unique-record",
		"The ledger accepted a second record of one payment. Add a unique key, or record the charge only if "+
			"UPDATE … WHERE paid = 0 has changed a row.")
)
