package results

import "fmt"

// ReplicaStates says in which states the link of a replica can be. In the slow one it lacks TCP_NODELAY, so that
// Nagle's algorithm holds back the answers to WAIT (see Network.ReplicaNagle). A replica that has both is in the fast
// one after a full resynchronization, and in the slow one after a partial one.
type ReplicaStates struct{ Fast, Slow bool }

// StatesOf returns the states of the replicas of a product, which is "Redis" or "Valkey", in a version such as
// "8.12.2". One that is unknown has both.
func StatesOf(kind, version string) ReplicaStates {
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	const unreleased = 255 // the version of a build from the development branch, of any age
	since8 := func(first int) bool {
		return err == nil && major != unreleased && (major > 8 || major == 8 && minor >= first)
	}
	return ReplicaStates{Fast: kind != "Valkey" || !since8(1), Slow: kind != "Redis" || !since8(12)}
}

// Primary returns the primary of Redis, or the zero Server if there is none.
func (e Environment) Primary() Server {
	for _, s := range e.Servers {
		if RoleOf(s.Name) == RolePrimary {
			return s
		}
	}
	return Server{}
}
