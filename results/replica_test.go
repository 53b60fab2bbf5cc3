package results

import "testing"

func TestStatesOf(t *testing.T) {
	both, fast, slow := ReplicaStates{true, true}, ReplicaStates{Fast: true}, ReplicaStates{Slow: true}
	for server, want := range map[[2]string]ReplicaStates{
		{"Redis", "7.0.15"}: both, {"Redis", "8.2.1"}: both, {"Redis", "8.10.5"}: both,
		{"Redis", "8.12.0"}: fast, {"Redis", "9.0.0"}: fast,
		{"Valkey", "7.2.5"}: both, {"Valkey", "8.0.1"}: both,
		{"Valkey", "8.1.1"}: slow, {"Valkey", "8.12.0"}: slow, {"Valkey", "9.1.0"}: slow,
		{"Redis", ""}: both, {"Redis", "255.255.255"}: both, {"Valkey", "9"}: both, {"", "9.0.0"}: both,
	} {
		if got := StatesOf(server[0], server[1]); got != want {
			t.Errorf("%s: got %+v, want %+v", server, got, want)
		}
	}
}
