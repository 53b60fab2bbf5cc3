package check

import (
	"strings"
	"testing"

	"lockcost/env/envtest"
)

// Each case starts its own servers, so only one of each kind runs for every commit, and its variants run once a week.
const always, weekly = false, true

func TestRun_Bugs(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for _, test := range []struct {
		weekly               bool
		traits, faults, want string
	}{
		// Races.
		{weekly, "no-provider release-before-commit", "race", "released-before-commit/done-twice"},
		{always, "no-provider release-before-commit postgres", "race", "released-before-commit/done-twice"},
		{weekly, "release-before-commit asynchronous", "race", "released-before-commit/charged-twice no-key"},
		{weekly, "get-then-set", "race", "lock-not-atomic/charged-twice no-key"},
		{weekly, "no-lock slow-repeat no-provider", "no-lock", "no-lock/done-twice"},
		{weekly, "ignore-result", "race", "ignored-lock/charged-twice no-key"},
		{always, "lock-per-request", "race", "lock-keys-differ/charged-twice no-key"},
		{weekly, "stale-read", "race", "stale-read/charged-twice no-key"},
		{always, "stale-read waits", "race", "stale-read/charged-twice no-key"},
		{weekly, "done-marker", "race", "stale-read/charged-twice no-key"},
		{weekly, "no-lock", "race", "no-lock/charged-twice no-key"},
		{weekly, "no-lock lists conditional", "race", "no-lock/charged-twice no-key"},
		{always, "lease-in-ms no-provider", "race", "lease-too-short/done-twice"},
		{always, "no-paid-check", "", "not-idempotent/charged-twice no-key"},

		// Two buyers of the last seat.
		{always, "two-buyers no-provider refuses-paid lock-per-card", "lock-keys-differ", "lock-keys-differ/wrong-state"},
		{weekly, "two-buyers no-provider refuses-paid conditional no-lock", "race", ""},

		// Leases.
		{weekly, "lists conditional", "lock-lost", "lock-lost/charged-twice no-key"},
		{weekly, "key", "lock-lost", "lock-lost/done-twice no-conditional-write"},
		{weekly, "no-provider query-timeout", "lock-lost", "lock-lost/done-twice no-conditional-write"},
		{always, "plain-delete", "lock-lost", "lock-lost/charged-twice no-key release-without-owner-check"},
		{weekly, "short-lease", "slow-step", "lease-ended/charged-twice no-key"},
		{weekly, "short-lease extends", "slow-step", "lease-ended/charged-twice no-key"},
		{always, "short-lease renews", "slow-step", ""},
		{weekly, "short-lease renews impatient", "slow-step", "slow-step/charged-twice no-key"},
		{weekly, "job global-lock slow-batch no-provider", "slow-step", "lease-ended/done-twice no-conditional-write"},
		{
			always, "sentinel no-provider", "planned-failover crash-disconnected",
			"lost-in-failover/done-twice no-conditional-write",
		},

		// Crashes.
		{weekly, "conditional random-key", "holder-killed", "holder-killed/charged-twice keys-differ"},
		{always, "job", "holder-killed", "holder-killed/charged-twice no-key"},
		{
			always, "paid-first", "holder-killed",
			"holder-killed/not-done not-resumed; holder-killed/not-paid recorded-without-payment",
		},
		{weekly, "no-provider conditional busy-is-duplicate", "holder-killed", "busy-taken-for-done/not-done"},
		{always, "no-provider setnx-then-expire", "holder-killed", "lock-never-expires/stuck"},
		{weekly, "no-lease key", "holder-killed", "lock-never-expires/stuck; lock-never-expires/not-recorded"},
		{weekly, "no-provider conditional lease-in-hours", "lease-too-long", "lease-too-long/stuck"},
		{weekly, "queue no-lock", "holder-killed", "holder-killed?"},
		{always, "queue no-lock recovery", "holder-killed/charged-twice", "holder-killed/charged-twice no-key"},

		// Errors.
		{always, "ignore-errors", "ignored-redis-error", "ignored-redis-error/charged-twice no-key"},
		{always, "cache-before-commit", "record-needs-redis", "record-needs-redis/charged-twice no-key"},
		{always, "no-provider busy-is-duplicate", "reply-lost", "own-key-taken-for-duplicate/not-done"},
		{weekly, "key processing", "reply-lost", "reply-lost/stuck not-resumed; reply-lost/not-recorded not-resumed"},
		{
			weekly, "conditional key persistent ignore-decline", "unreachable",
			"unreachable/not-paid recorded-without-payment",
		},
		{weekly, "retries-later", "reply-lost", "reply-lost/charged-twice no-key"},
		{weekly, "key conditional request-context", "hang-up", "hang-up/not-recorded lock-not-released"},

		// Declines.
		{weekly, "two-cards conditional order-key", "decline other-card", "key-reused-after-decline/stuck"},
		{always, "two-cards conditional key", "decline other-card", "reply-lost/charged-twice keys-differ"},
		{weekly, "two-cards conditional key debounces", "other-card", "reply-lost/charged-twice keys-differ"},
		{always, "two-cards ignore-decline", "decline", "decline-ignored/not-paid"},
		{weekly, "two-cards short-lease renews no-release-on-error", "decline", "lock-renewed-forever/stuck"},

		// A canceled intent.
		{always, "two-cards conditional intent", "decline intent-canceled", "intent-canceled/stuck"},
		{weekly, "two-cards conditional intent replaces-intent old-key", "intent-canceled", "intent-canceled/stuck"},
		{weekly, "two-cards conditional intent replaces-intent", "intent-canceled", ""},
		{weekly, "two-cards conditional intent-per-attempt", "intent-canceled", ""},
		{weekly, "two-cards intent ignore-decline", "intent-canceled", "decline-ignored/not-paid"},

		// The provider.
		{always, "conditional authorizes", "holder-killed/hold-left-open", "holder-killed/hold-left-open no-key"},
		{always, "conditional key refunds-duplicate", "lock-lost", "lock-lost/not-paid only-payment-refunded"},
		{weekly, "conditional random-key six-attempts", "reply-lost/charged-twice", "reply-lost/charged-twice keys-differ"},
		{
			always, "conditional key new-key-after-error", "provider-error key-in-use",
			"provider-error/charged-twice keys-differ; key-in-use/charged-twice keys-differ",
		},
		{weekly, "conditional key", "keys-expired", "keys-expired/charged-twice"},
		{always, "conditional intent any-200", "3d-secure", "3d-secure/not-paid"},
		{weekly, "conditional key invoices", "repeat", "repeat?"},
		{always, "conditional key other-provider", "reply-lost", "reply-lost/not-recorded not-resumed"},

		// Webhooks and the browser.
		{weekly, "intent browser no-lock", "race", "no-lock/done-twice"},
		{always, "intent browser only-webhook", "race", "no-lock/done-twice"},
		{always, "key webhook", "webhook-race", "webhook-race/done-twice"},
		{weekly, "key webhook leaves-to-webhook", "webhook-twice", "webhook-twice/done-twice"},
		{
			weekly, "key webhook leaves-to-webhook marks-event-first", "holder-killed",
			"holder-killed/not-recorded not-resumed",
		},
		{
			weekly, "key webhook leaves-to-webhook marks-event-first authorizes", "webhook-twice",
			"webhook-twice/not-recorded",
		},
		{weekly, "key conditional request-context webhook", "hang-up", "lock-not-released"},
		{always, "key conditional request-context reconciles", "hang-up", "lock-not-released"},

		// The key and the conditional UPDATE cover these bugs.
		{weekly, "two-cards conditional key short-lease no-release-on-error", "decline", "lock-not-released"},
		{
			weekly, "conditional intent plain-delete release-before-commit ignore-errors", "lock-lost unreachable",
			"released-before-commit; release-without-owner-check; ignored-redis-error",
		},
		// The second request never gets to the lock, which therefore has not been tested.
		{always, "rate-limit polls ignore-result", "race", "race?"},
	} {
		t.Run(test.faults+": "+test.traits, func(t *testing.T) {
			if test.weekly {
				envtest.Weekly(t)
			}
			t.Parallel()
			var want []string
			if test.want != "" {
				want = strings.Split(test.want, "; ")
			}
			expect(t, shop(t, test.traits, strings.Fields(test.faults)...), want...)
		})
	}
}
