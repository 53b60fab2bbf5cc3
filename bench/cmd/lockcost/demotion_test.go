package main

import (
	"net/url"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/ledger"
)

// An administrator would go on writing to the old primary, so lockcost asks for an account that a switchover stops.
func TestLedger_AccountOverridesReadOnly(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	p, redis := mysqlPair(t), processtest.Redis(t)
	const reason = `in spite of read_only, and the server has replicas.*: (CREATE USER (\w+) .*); (GRANT .*);`
	checkAllRefuse(t, redis, p.primary, reason)

	advice := refused(t, exitFailed, reason, "--redis", redis, "--ledger", p.primary)
	execSQL(t, p.primary, strings.Replace(advice[1], "<a password in quotes>", "'secret'", 1), advice[3])
	advised := editURL(t, p.user, func(u *url.URL) { u.User = url.UserPassword(advice[2], "secret") })
	measured(t, "--redis", redis, "--ledger", advised, "--paths=fencing", "--rate=20", "--duration=200ms")
	p.catchUp()
	// The replica has no replicas of its own, so its administrator is accepted.
	measured(t, "--redis", redis, "--ledger", p.replica, "--paths=fencing", "--rate=20", "--duration=200ms")
}

// The server itself says which privileges override read_only, whether they are the account's or its role's.
func TestLedger_PrivilegesThatOverrideReadOnly(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	p := mysqlPair(t)
	privileges, byDefault := []string{"CONNECTION_ADMIN", "SYSTEM_VARIABLES_ADMIN"}, "SET DEFAULT ROLE staff TO app"
	if strings.Contains(querySQL(t, p.primary, "SELECT VERSION()"), "MariaDB") {
		privileges, byDefault = []string{"READ_ONLY ADMIN", "CONNECTION ADMIN"}, "SET DEFAULT ROLE staff FOR app"
	}
	execSQL(t, p.primary, "CREATE TABLE sales (id INT)", "CREATE ROLE staff", "GRANT staff TO app", byDefault)
	for _, privilege := range append(privileges, "SUPER", "PROCESS", "PROCESS, "+privileges[0], "ALL") {
		for _, grantee := range []string{"app", "staff"} {
			grant := privilege + " ON *.* TO " + grantee
			execSQL(t, p.primary, "GRANT "+grant)
			refusal := ledger.CheckDemotion(t.Context(), p.user)
			execSQL(t, p.primary, p.demote...)
			write := env.ExecLedger(t.Context(), p.user, "INSERT INTO sales VALUES (1)")
			if (refusal != nil) != (write == nil) {
				t.Errorf("%s: lockcost said %v, but a write in spite of read_only got %v", grant, refusal, write)
			}
			execSQL(t, p.primary, "SET GLOBAL read_only = 0", "REVOKE "+strings.Replace(grant, " TO ", " FROM ", 1),
				"GRANT INSERT ON lockcost.* TO app") // on MySQL, ALL has taken that too
		}
	}
}
