package external_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/workloads/lock/postgres"
)

// This uses a ledger with a certificate of a private CA, and each value of the
// driver's tls parameter.
func TestLedger_TLS(t *testing.T) {
	ca := processtest.NewAuthority(t, certExpiry())
	another := processtest.NewAuthority(t, certExpiry())
	cert, key := ca.Issue(t, certExpiry(), "127.0.0.1")
	addr := startLedger(t, "--ssl-cert="+cert, "--ssl-key="+key, "--ssl-ca="+ca.File)
	primary := processtest.Redis(t)
	backend := func(setting string, ca string) external.Backend {
		return external.Backend{
			Redis: primary, Ledger: "u:" + secret + "@tcp(" + addr + ")/lockcost" + setting, TLS: env.TLSOptions{CA: ca},
		}
	}
	for _, c := range []struct{ setting, ca string }{
		{"?tls=true", ca.File}, {"?tls=skip-verify", ""}, {"?tls=preferred", ""}, {"?charset=utf8mb4&tls=true", ca.File},
	} {
		envtest.Inspect(t, start(t, backend(c.setting, c.ca), env.Spec{Ledger: true}))
	}
	wantError(t, backend("?tls=true", ""), env.Spec{}, addr, "unknown authority", "--tls-ca FILE")
	wantError(t, backend("?tls=true", another.File), env.Spec{}, addr, "unknown authority")
	wantError(t, backend("?tls=skip-verify", ca.File), env.Spec{}, "tls=true")

	clientCert, clientKey := ca.Issue(t, certExpiry()) // for Redis; this ledger has no CA to verify it with
	without := startLedger(t, "--ssl-cert="+cert, "--ssl-key="+key)
	p := external.Backend{Redis: primary, Ledger: "u@tcp(" + without + ")/lockcost?tls=true"}
	p.TLS = env.TLSOptions{CA: ca.File, Cert: clientCert, Key: clientKey}
	start(t, p, env.Spec{Ledger: true})

	plain := startLedger(t, "--skip-ssl") // from 11.4 on, MariaDB generates a certificate
	wantError(t, external.Backend{Redis: primary, Ledger: "u@tcp(" + plain + ")/lockcost?tls=true"}, env.Spec{}, plain,
		"does not support TLS")
}

// The server's certificate names no host, like the one that MySQL generates, and the user needs a certificate too.
func TestLedger_MySQLClientOptions(t *testing.T) {
	ca := processtest.NewAuthority(t, certExpiry())
	another := processtest.NewAuthority(t, certExpiry())
	cert, key := ca.Issue(t, certExpiry())
	bin := processtest.PublicDir(t)
	program, err := programs.Share(processtest.MariaDB(t), bin)
	script := fmt.Sprintf("#!/bin/sh\nexec %q \"$@\" --ssl-ca=%q --ssl-cert=%q --ssl-key=%q\n",
		program, ca.File, cert, key)
	if err := errors.Join(err, os.WriteFile(filepath.Join(bin, "mariadbd"), []byte(script), 0o755)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	s := processtest.Start(t, env.Spec{Ledger: true})
	if err := env.ExecLedger(t.Context(), s.Ledger,
		"CREATE USER u IDENTIFIED BY 'p' REQUIRE X509", "GRANT ALL ON lockcost.* TO u"); err != nil {
		t.Fatal(err)
	}
	url := "mysql://u:p@127.0.0.1:" + s.Variables()["LOCKCOST_LEDGER_PORT"] + "/lockcost?"
	backend := func(query, ca string) external.Backend {
		return external.Backend{Redis: s.Redis.Primary, Ledger: url + query, TLS: env.TLSOptions{CA: ca}}
	}
	cert, key = ca.Issue(t, certExpiry())
	client := "ssl-cert=" + cert + "&ssl-key=" + key
	for query, flag := range map[string]string{
		"": "", "&ssl-mode=REQUIRED": "", "&ssl-ca=" + ca.File: "",
		"&ssl-mode=VERIFY_CA": ca.File, "&ssl-mode=VERIFY_CA&ssl-ca=" + ca.File: another.File,
	} {
		envtest.Inspect(t, start(t, backend(client+query, flag), env.Spec{Ledger: true}))
	}
	for query, want := range map[string]string{
		"ssl-ca=" + ca.File:                                    "ssl-cert",
		client + "&ssl-ca=" + another.File:                     "unknown authority",
		client + "&ssl-mode=VERIFY_CA":                         "certificate",
		client + "&ssl-mode=VERIFY_IDENTITY&ssl-ca=" + ca.File: "does not verify",
		client + "&tls=true&ssl-ca=" + ca.File:                 "does not verify",
	} {
		wantError(t, backend(query, ""), env.Spec{}, want)
	}
}

// startLedger starts a MariaDB that needs no password, with an empty database.
func startLedger(t *testing.T, args ...string) (addr string) {
	t.Helper()
	program := processtest.MariaDB(t) // MySQL does not start without system tables
	addr = unusedAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	createDatabase := func(dir string) error { return os.Mkdir(filepath.Join(dir, "lockcost"), 0o755) }
	cmd, options := processtest.Command(t, createDatabase, program, append([]string{
		"--no-defaults", "--skip-grant-tables", "--bind-address=127.0.0.1", "--innodb-buffer-pool-size=16M",
		"--port=" + port, "--socket=socket",
	}, args...)...)
	cmd.Args, cmd.Stderr = append(cmd.Args, "--datadir="+cmd.Dir), t.Output()
	exited, err := child.Start(cmd, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-exited
	})
	envtest.Eventually(t, "the ledger answers", func() error {
		return env.ExecLedger(t.Context(), "u@tcp("+addr+")/lockcost?tls=preferred")
	})
	return addr
}

func TestLedger_PostgresTLS(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{Ledger: true, LedgerService: postgres.Servers})
	ca := processtest.NewAuthority(t, certExpiry())
	p := external.Backend{Redis: s.Redis.Primary, Ledger: strings.Replace(s.Ledger, "disable", "verify-full", 1)}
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
	envtest.AwaitStart(t, trusting, env.Spec{Ledger: true})
	wantError(t, p, env.Spec{}, "unknown authority", "--tls-ca FILE")
}
