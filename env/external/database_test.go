package external_test

import (
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/postgres"
)

func withPostgres(address string) external.Backend {
	return external.Backend{Services: map[*env.ServerKind][]string{postgres.Servers: {address}}}
}

func TestPostgres_TakesTheAddressOfALedger(t *testing.T) {
	for address, want := range map[string]string{
		"db:5432":                         "--postgres: want postgres://user:password@host:port/database",
		"mysql://u@db/scratch":            "--postgres: want postgres://",
		"postgres://u:pw@db":              "no database in the address",
		"postgres://u:p/w@db/scratch":     "percent-encode",
		"postgres://u@db/d?sslmode=maybe": `"sslmode"`,
	} {
		if err := withPostgres(address).Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
}

func TestPostgres_LocksInTheNamedDatabase(t *testing.T) {
	envtest.Long(t)
	spec := env.Spec{NoRedis: true}
	server := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, LedgerService: postgres.Servers}).Ledger
	scratch := strings.Replace(server, "/postgres?", "/scratch?", 1)
	wantError(t, withPostgres(scratch), spec, "PostgreSQL at", "create it first")
	wantError(t, withPostgres(server+"&ssl=require"), spec, "remove ssl from the address", "sslmode=verify-full")
	if err := env.ExecLedger(t.Context(), server, "CREATE DATABASE scratch"); err != nil {
		t.Fatal(err)
	}
	// An advisory lock belongs to its database, so both get the same key.
	for _, address := range []string{server, scratch} {
		stack, err := withPostgres(address).Start(t.Context(), spec)
		if err != nil {
			t.Fatal(err)
		}
		client, err := postgres.Open(t.Context(), stack.Services[postgres.Servers.Name], lock.Options{Workers: 1})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		lease, err := client.TryLock(t.Context(), "order", time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = lease.Unlock(t.Context()) }()
	}
}

func TestLedger_NamesAParameterThatMySQLCannotSet(t *testing.T) {
	spec := env.Spec{NoRedis: true, Ledger: true, RelaxedLedger: true}
	server, _, _ := strings.Cut(processtest.Start(t, spec).Ledger, "?")
	for name, value := range map[string]string{"connect_timeout": "10", "port": "3306", "max_allowed_packet": "1024"} {
		wantError(t, external.Backend{Ledger: server + "?" + name + "=" + value}, spec, "remove "+name+" from the address")
	}
}
