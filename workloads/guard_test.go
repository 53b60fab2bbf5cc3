package workloads

import (
	"testing"

	"lockcost/workloads/ledger"
)

func TestPath_Guard(t *testing.T) {
	db := new(ledger.DB)
	for spec, want := range map[string]ledger.Guard{
		"setnx":                      db.Plain(),
		"conditional":                db.Conditional(),
		"idempotent":                 db.UniqueKey(),
		"idempotent:key=marker":      db.Marker(),
		"redisson:guard=conditional": db.Conditional(),
		"redlock:guard=row-lock":     db.RowLock(),
		"setnx:guard=claim":          db.Claim(0),
		"etcd:guard=token":           db.Token(),
	} {
		if got := mustFind(t, spec).Guard().open(db, Settings{}); got != want {
			t.Errorf("%s: guard is %T, want %T", spec, got, want)
		}
	}
}
