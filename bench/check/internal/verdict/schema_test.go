package verdict

import (
	"testing"

	"lockcost/bench/check/internal/trace"
)

func TestSchema_Commute(t *testing.T) {
	s := Schema{Tables: []string{"orders", "Users", "log_2"}, Indirect: []string{"unpaid", "audited", "pay"}}
	event := func(kind trace.Kind, sql string) trace.Event {
		return trace.Event{Step: trace.Step{Server: trace.Database, Kind: kind, Operation: sql}}
	}
	read := func(tables string) trace.Event { return event(trace.Read, "SELECT * FROM "+tables) }
	update := func(table string) trace.Event { return event(trace.Write, "UPDATE "+table+" SET n = ?") }
	snapshot := read("orders")
	snapshot.Reply.InTransaction = true
	commit := event(trace.Commit, "COMMIT after UPDATE users")
	commit.Step.Concludes = []string{"UPDATE orders", "UPDATE users"}
	redis := trace.Event{Step: trace.Step{Server: trace.Redis, Kind: trace.Write}}
	for name, test := range map[string]struct {
		step, other trace.Event
		want        bool
	}{
		"two reads":        {read("unpaid"), read("orders"), true},
		"another table":    {read("orders"), update("users"), true},
		"another server":   {read("orders"), redis, true},
		"a row lock":       {read("orders"), event(trace.Query, "SELECT * FROM orders FOR UPDATE"), true},
		"the same table":   {read("orders"), update(`public."orders"`), false},
		"a commit":         {read("orders"), commit, false},
		"a join":           {read("orders o, USERS u"), update("users"), false},
		"a numbered table": {read("orders, log_?"), update("log_?"), false},
		"a view":           {read("users, unpaid"), update("orders"), false},
		"a trigger":        {read("orders"), update("audited"), false},
		"a function":       {read("orders"), event(trace.Query, "SELECT pay ( id ) FROM users"), false},
		"a cascade":        {read("orders"), event(trace.Write, "DELETE FROM users"), false},
		"an unknown table": {read("orders"), update("elsewhere"), false},
		"a snapshot":       {snapshot, update("users"), false},
		"a write":          {update("orders"), read("users"), false},
		"a Redis command":  {redis, read("users"), false},
	} {
		if got := s.Commute(trace.Log{test.step}, trace.Log{test.other}); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
