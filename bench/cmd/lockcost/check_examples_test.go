package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockcost/bench/check/report"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
)

const examplesDir = "../../check/examples"

// TestCheck_Examples runs the examples that pay an order; make check runs the other one. To save time, a buggy version
// is searched only until it has shown the bugs that depend on its libraries. The fixed versions follow the same recipe,
// so only that in Go, which is quick to restart, gets every fault.
func TestCheck_Examples(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	needServers(t)

	const paymentFaults = "reply-lost,decline,intent-canceled,other-card,3d-secure,provider-error,key-in-use,keys-expired"
	t.Run("go fixed", func(t *testing.T) {
		envtest.Weekly(t)
		t.Parallel()
		checkExample(t, filepath.Join(examplesDir, "go/payment.yaml"), "1", "")
	})
	t.Run("spring fixed", func(t *testing.T) {
		envtest.Weekly(t)
		t.Parallel()
		result := checkExample(t, springExample(t), "1", paymentFaults+",race,planned-failover,crash-disconnected")
		waits := func(s report.Step) bool { return strings.HasPrefix(s.Text, "WAIT 1") }
		if !slices.ContainsFunc(result.Steps, waits) {
			t.Errorf("Redisson sends no WAIT through the proxies: %+v", result.Steps)
		}
	})
	t.Run("spring buggy", func(t *testing.T) {
		t.Parallel()
		want := []string{"released-before-commit/charged-twice", "lost-in-failover/charged-twice"}
		checkExample(t, springExample(t), "", strings.Join(want, ","), want...)
	})
	t.Run("python fixed", func(t *testing.T) {
		envtest.Weekly(t)
		t.Parallel()
		checkExample(t, pythonExample(t), "1", paymentFaults+",race")
	})
	t.Run("python buggy", func(t *testing.T) {
		t.Parallel()
		checkExample(t, pythonExample(t), "", "race,reply-lost,slow-step",
			"reply-lost/charged-twice", "lease-ended/charged-twice")
	})
}

// The total of an order changes after a decline. That of another changes after a payment that was not recorded.
// Before that, Stripe refuses a confirmation without a card, and its reason must not reach the customer.
func TestCheck_ChangedTotal(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	needServers(t)

	const (
		psql  = `psql -q "$LOCKCOST_LEDGER" -c`
		mysql = "MYSQL_PWD=$LOCKCOST_LEDGER_PASSWORD mysql -h $LOCKCOST_LEDGER_HOST -P $LOCKCOST_LEDGER_PORT " +
			"-u $LOCKCOST_LEDGER_USER $LOCKCOST_LEDGER_DATABASE -e"
		create = `set -e
			pay() { curl -sS localhost:$PORT/orders/$order/pay -d card=$1; }
			order=$(curl -sSf -X POST localhost:$PORT/orders)
			pay '' | grep -qxE 'the (payment|request) has failed'
			pay pm_card_visa | grep -q '^paid'
			SQL "UPDATE orders SET paid = FALSE, cents = 9900 WHERE id = $order"
			pay pm_card_visa | grep -q 'total has changed'
			order=$(curl -sSf -X POST localhost:$PORT/orders)
			pay pm_card_chargeDeclined | grep -q declined
			SQL "UPDATE orders SET cents = 9900 WHERE id = $order"
			echo $order`
	)
	check := func(t *testing.T, config, sql string) {
		t.Parallel()
		result := checkWith(t, "1", nil, "--config", config, "--only", "repeat",
			"--create", strings.ReplaceAll(create, "SQL ", sql+" "))
		if last := result.Serial[len(result.Serial)-1]; last.Paid != 9900 {
			t.Errorf("got %+v, want 9900 paid", result.Serial)
		}
	}
	t.Run("go", func(t *testing.T) { check(t, filepath.Join(examplesDir, "go/payment.yaml"), mysql) })
	t.Run("python", func(t *testing.T) {
		envtest.Weekly(t)
		check(t, pythonExample(t), psql)
	})
	t.Run("spring", func(t *testing.T) {
		envtest.Weekly(t)
		check(t, springExample(t), mysql)
	})
}

func springExample(t *testing.T) string {
	t.Helper()
	return builtExample(t, "spring", "target/shop.jar")
}

func pythonExample(t *testing.T) string {
	t.Helper()
	processtest.Program(t, programs.PostgresServer)
	return builtExample(t, "python", ".venv/installed")
}

// builtExample returns the configuration file of an example whose build has left the product.
func builtExample(t *testing.T, name, product string) string {
	t.Helper()
	dir := filepath.Join(examplesDir, name)
	if _, err := os.Stat(filepath.Join(dir, product)); err != nil {
		envtest.Missing(t, "the "+name+" example is not built: run make examples")
	}
	return filepath.Join(dir, "lockcost.yaml")
}

// checkExample tries the faults in only, or all if it is empty, and compares the names of the findings.
func checkExample(t *testing.T, config, fixed, only string, want ...string) report.Report {
	t.Helper()
	if only == "" {
		return checkWith(t, fixed, want, "--config", config)
	}
	return checkWith(t, fixed, want, "--config", config, "--only", only)
}

// checkWith starts a process, because parallel tests cannot set FIXED in their own environment.
func checkWith(t *testing.T, fixed string, want []string, args ...string) (result report.Report) {
	t.Helper()
	cmd := exec.Command("lockcost", "check", "--format", "json", "--quiet", "--budget", "30m")
	cmd.Args = append(cmd.Args, args...)
	var output bytes.Buffer
	cmd.Env, cmd.Stderr = append(os.Environ(), "FIXED="+fixed), &output
	stdout, runErr := cmd.Output()
	if err := json.Unmarshal(stdout, &result); err != nil {
		t.Fatalf("got no report (%v): %v\n%s", err, runErr, &output)
	}
	var got []string
	for _, f := range result.Findings {
		got = append(got, f.Name)
	}
	wantStatus := exitViolation
	if want == nil {
		wantStatus = exitOK
	}
	// If the lock were not found, the fixed versions would pass too.
	status, foundLock := cmd.ProcessState.ExitCode(), result.Lock != nil && result.Lock.LeaseNS == 5e9
	if status != wantStatus || !slices.Equal(got, want) || !foundLock {
		_ = report.WriteText(&output, &result, true)
		t.Errorf("got status %d, want %d, a lease of 5 s, and the findings %q:\n%s", status, wantStatus, want, &output)
	}
	return result
}
