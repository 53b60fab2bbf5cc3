package external_test

import (
	"context"
	"database/sql"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/postgres"

	"github.com/go-sql-driver/mysql"
)

// This uses a ledger with a certificate of a private CA, and each value of the
// driver's tls parameter.
func TestLedger_TLS(t *testing.T) {
	ca := processtest.NewAuthority(t, certExpiry())
	another := processtest.NewAuthority(t, certExpiry())
	cert, key := ca.Issue(t, certExpiry(), "127.0.0.1")
	addr := startLedger(t, "--ssl-cert="+cert, "--ssl-key="+key, "--ssl-ca="+ca.File)
	primary := processtest.Redis(t)
	provider := func(setting string, ca string) external.Provider {
		return external.Provider{
			Redis: primary, Ledger: "u:" + secret + "@tcp(" + addr + ")/lockcost" + setting, TLS: external.TLSFiles{CA: ca},
		}
	}
	for _, c := range []struct{ setting, ca string }{
		{"?tls=true", ca.File}, {"?tls=skip-verify", ""}, {"?tls=preferred", ""}, {"?charset=utf8mb4&tls=true", ca.File},
	} {
		s, err := provider(c.setting, c.ca).Start(t.Context(), env.Spec{Ledger: true})
		if err != nil {
			t.Errorf("%s: %v", c.setting, err)
			continue
		}
		if servers, err := env.Inspect(t.Context(), s); err != nil || len(servers) != 2 {
			t.Errorf("%s: inspected %+v, %v; want 2 servers", c.setting, servers, err)
		}
	}
	wantError(t, provider("?tls=true", ""), env.Spec{}, addr, "unknown authority", "--tls-ca FILE")
	wantError(t, provider("?tls=true", another.File), env.Spec{}, addr, "not signed")
	wantError(t, provider("?tls=skip-verify", ca.File), env.Spec{}, "tls=true")

	clientCert, clientKey := ca.Issue(t, certExpiry()) // for Redis; this ledger has no CA to verify it with
	without := startLedger(t, "--ssl-cert="+cert, "--ssl-key="+key)
	p := external.Provider{Redis: primary, Ledger: "u@tcp(" + without + ")/lockcost?tls=true"}
	p.TLS = external.TLSFiles{CA: ca.File, Cert: clientCert, Key: clientKey}
	if _, err := p.Start(t.Context(), env.Spec{Ledger: true}); err != nil {
		t.Error(err)
	}

	plain := startLedger(t)
	wantError(t, external.Provider{Redis: primary, Ledger: "u@tcp(" + plain + ")/lockcost?tls=true"}, env.Spec{}, plain,
		"does not support TLS")
}

// startLedger starts a MariaDB that needs no password, and creates a database.
func startLedger(t *testing.T, args ...string) (addr string) {
	t.Helper()
	program, err := exec.LookPath("mariadbd")
	if err != nil {
		processtest.SkipIfMissing(t, &env.MissingError{Program: "mariadbd", Package: "mariadb-server-core"})
	}
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	addr = unusedAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	cmd := exec.Command(program, append([]string{
		"--no-defaults", "--skip-grant-tables", "--bind-address=127.0.0.1", "--innodb-buffer-pool-size=16M",
		"--datadir=" + data, "--port=" + port, "--socket=" + filepath.Join(dir, "s"), "--user=root",
		"--log-error=" + filepath.Join(dir, "log"),
	}, args...)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	createDatabase(t, &mysql.Config{
		User: "u", Net: "tcp", Addr: addr, AllowNativePasswords: true, TLSConfig: "preferred",
		Logger: &mysql.NopLogger{},
	}, filepath.Join(dir, "log"))
	return addr
}

func createDatabase(t *testing.T, c *mysql.Config, log string) {
	t.Helper()
	connector, err := mysql.NewConnector(c)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		_, err := db.ExecContext(ctx, "CREATE DATABASE lockcost")
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			text, _ := os.ReadFile(log)
			t.Fatalf("no ledger: %v\n%s", err, text)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func TestLedger_TLSRequired(t *testing.T) {
	s := processtest.Start(t, env.Spec{Ledger: true})
	db, err := sql.Open("mysql", s.Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.ExecContext(t.Context(), "SET GLOBAL require_secure_transport = 1"); err != nil {
		t.Fatal(err)
	}
	wantError(t, external.Provider{Redis: s.Redis.Primary, Ledger: s.Ledger}, env.Spec{}, "requires TLS", "tls=true")
}

func TestLedger_PostgresTLS(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{Ledger: true, LedgerService: postgres.Servers})
	ca := processtest.NewAuthority(t, certExpiry())
	p := external.Provider{Redis: s.Redis.Primary, Ledger: strings.Replace(s.Ledger, "disable", "verify-full", 1)}
	wantError(t, p, env.Spec{}, "refused TLS")

	db, err := env.OpenLedger(s.Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	mustExec := func(statement string, args ...any) {
		t.Helper()
		if _, err := db.ExecContext(t.Context(), statement, args...); err != nil {
			t.Fatal(err)
		}
	}
	cert, key := ca.Issue(t, certExpiry(), "127.0.0.1")
	for name, file := range map[string]string{"server.crt": cert, "server.key": key} {
		pem, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		// The server must own its key, so it writes the files itself.
		mustExec("COPY (SELECT unnest(string_to_array($1, chr(10)))) TO PROGRAM 'cat >"+name+"'", string(pem))
	}
	mustExec("ALTER SYSTEM SET ssl = on")
	mustExec("SELECT pg_reload_conf()")

	trusting := p
	trusting.TLS.CA = ca.File
	envtest.Eventually(t, "a verified connection", func() error {
		_, err := trusting.Start(t.Context(), env.Spec{Ledger: true})
		return err
	})
	wantError(t, p, env.Spec{}, "unknown authority", "--tls-ca FILE")
}
