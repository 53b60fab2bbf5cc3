package history

// Fate says what became of a lock after it was granted to a client.
type Fate uint8

const (
	// FateUnknown means that the lock expired, or the service was unavailable, before anything showed
	// whether the lock was intact.
	FateUnknown Fate = iota
	// FateIntact means that the service still honored the lock when its holder was ready to release it.
	FateIntact
	// FateLost means that the service stopped honoring the lock while its lease was valid.
	FateLost
)

// FateOf returns the fate of the lock that contest[0] was granted. The other operations are
// a competitor's attempts at the same lock, made before its release.
//
// The lock is lost if the competitor was granted it too (see Overlaps), or if the release
// found it missing before it could have expired. The second test also works if the new
// primary grants nothing, for example because it has no replica for WAIT.
//
// A successful release alone does not show that the lock was intact: a locker that gets no
// reply repeats the release, and then cannot tell who deleted the key.
func FateOf(contest []Op) Fate {
	holder := &contest[0]
	release := holder.Release
	challenge := contest[len(contest)-1].Acquire.Result
	switch {
	case Overlaps(contest).DoubleGrants > 0, release.Result == Lost && release.ReturnedNS < holder.LeaseEnd():
		return FateLost
	case challenge == Held && release.Result != Lost, challenge == Unreplicated && release.Result == Released:
		return FateIntact
	}
	return FateUnknown
}
