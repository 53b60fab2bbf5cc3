package history

import "testing"

func TestFateOf(t *testing.T) {
	const ttl = 100
	for _, test := range []struct {
		name               string
		at                 int64 // of the challenge
		challenge, release string
		want               Fate
	}{
		{"refused", 50, Held, Released, FateIntact},
		{"refused, then the primary crashed", 50, Held, "redis-connection", FateIntact},
		{"renewed beyond the TTL", 150, Held, Released, FateIntact},
		{"challenger on a stale primary", 50, Unreplicated, Released, FateIntact},
		{"granted twice", 50, Granted, Lost, FateLost},
		{"granted by two primaries", 50, Granted, Released, FateLost},
		{"no replica for WAIT", 50, Unreplicated, Lost, FateLost},
		{"refused by a stale primary", 50, Held, Lost, FateLost},
		{"expired", 150, Granted, Lost, FateUnknown},
		{"expired during the release", 97, Held, Lost, FateUnknown},
		{"no answer", 50, "redis-timeout", "redis-timeout", FateUnknown},
		{"only the release succeeded", 50, "redis-timeout", Released, FateUnknown},
	} {
		holder := grant(1, 0, 1, ttl, test.at+2)
		holder.Release.Result = test.release
		contest := []Op{holder, attempt(1, 10, 11, "redis-timeout"), attempt(1, test.at, test.at+1, test.challenge)}
		if got := FateOf(contest); got != test.want {
			t.Errorf("%s: fate = %v, want %v", test.name, got, test.want)
		}
	}
}
