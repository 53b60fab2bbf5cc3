package main

import (
	"bytes"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/serverflags"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/plots/safetytext"
)

// Passwords from variables appear in no command line, no output and no saved file.
func TestRun_PasswordsNotExposed(t *testing.T) {
	t.Parallel()
	stack := processtest.Start(t, env.Spec{Ledger: true})
	redisPassword := rand.Text()
	ledgerPassword := regexp.MustCompile(`:([^:]+)@`).FindStringSubmatch(stack.Ledger)[1]
	client := redis.NewClient(&redis.Options{Addr: stack.Redis.Primary})
	defer client.Close()
	if err := client.ConfigSet(t.Context(), "requirepass", redisPassword).Err(); err != nil {
		t.Fatal(err)
	}
	passwords := regexp.MustCompile(redisPassword + "|" + regexp.QuoteMeta(ledgerPassword))
	scan := func(pattern string) {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			if data, _ := os.ReadFile(file); passwords.Match(data) {
				t.Fatalf("%s contains a password", file)
			}
		}
	}

	dir := filepath.Join(t.TempDir(), "run")
	c := exec.CommandContext(t.Context(), build(t), "run", "--out", dir, "--paths", "setnx", "--details",
		"--rate", "100", "--rounds", "1", "--duration", "500ms", "--warmup", "0s")
	c.Env = append(os.Environ(), "LOCKCOST_PIN=off", "LOCKCOST_POLL=off",
		"LOCKCOST_REDIS=redis://:"+redisPassword+"@"+stack.Redis.Primary, "LOCKCOST_LEDGER="+stack.Ledger)
	done := make(chan []byte, 1)
	go func() {
		output, _ := c.CombinedOutput() // so few samples are inconclusive
		done <- output
	}()
	for ; len(done) == 0; time.Sleep(100 * time.Millisecond) {
		scan("/proc/[0-9]*/cmdline")
	}
	scan(filepath.Join(dir, "*"))
	output := <-done
	first := "Using redis://xxxxx@" + stack.Redis.Primary
	if !bytes.HasPrefix(output, []byte(first)) || passwords.Match(output) || savedRuns(dir) == 0 {
		t.Errorf("want saved results, no password, and output that starts with %q; got:\n%s", first, output)
	}
}

// In place of the benchmarks, a script named go prints the variables that they would see.
func TestMakeBench_KeepsOffTheUsersServers(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	dir := t.TempDir()
	must(0, os.WriteFile(filepath.Join(dir, "go"), []byte("#!/bin/sh\n[ $1 != test ] || env\n"), 0o755))(t)
	c := exec.Command("make", "-C", "../../..", "-o", "servers", "bench", "BIN="+build(t), "RUN="+dir)
	c.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "LOCKCOST_PIN=off"}
	serverflags.Define(pflag.NewFlagSet("", pflag.ContinueOnError)).Set.VisitAll(func(flag *pflag.Flag) {
		c.Env = append(c.Env, serverflags.Variable(flag)+"=1")
	})
	out, err := c.CombinedOutput()
	got := regexp.MustCompile(`(?m)^LOCKCOST_\w+`).FindAllString(string(out), -1)
	if err != nil || !slices.Equal(got, []string{"LOCKCOST_PIN"}) {
		t.Errorf("got %v and\n%s\nwant only LOCKCOST_PIN, which names no server", err, out)
	}
}

func TestRun_CertificateForAnotherName(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	ca := processtest.NewAuthority(t, time.Now().Add(time.Hour))
	addr := processtest.Redis(t, append(ca.Redis(t, "no", "redis.example"), "requirepass hunter2")...)
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("hunter2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	command := []string{"run", "--redis=rediss://" + addr, "--redis-password-file", file, "--paths=setnx", "--rate=100",
		"--rounds=1", "--duration=500ms", "--warmup=0s", "--out"}
	status, _, stderr := call(t, append(command, t.TempDir())...)
	if status != exitFailed || !regexp.MustCompile(`(?s)--tls-server-name.*--tls-skip-verify`).MatchString(stderr) {
		t.Errorf("got status %d and %q, want status 1 and both options", status, stderr)
	}
	for want, options := range map[string][]string{
		"TLS to redis.example":           {"--tls-server-name=redis.example", "--tls-ca", ca.File},
		"TLS, certificates not verified": {"--tls-skip-verify"},
	} {
		dir := t.TempDir()
		stdout, stderr := callDone(t, slices.Concat(command, []string{dir}, options)...)
		saved := string(must(os.ReadFile(filepath.Join(dir, "run.json")))(t))
		if !strings.Contains(strings.Join(strings.Fields(stdout), " "), want) || !strings.Contains(saved, want) {
			t.Errorf("want %q in run.json and in the summary:\n%s", want, stdout)
		}
		if strings.Contains(stdout+stderr+saved, "hunter2") {
			t.Error("the password was printed or saved")
		}
	}
}

const rejected = "the password of the Redis user default is rejected"

func TestRun_PasswordChanges(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	addr, dir := processtest.Redis(t, "requirepass first"), t.TempDir()
	done := make(chan string, 1)
	go func() {
		_, _, stderr := call(t, "run", "--redis=redis://:first@"+addr, "--paths=setnx", "--rate=100", "--rounds=30",
			"--duration=500ms", "--warmup=0s", "--out", dir)
		done <- stderr
	}()
	envtest.Eventually(t, "await the first round", func() error {
		return experiment.ErrorIf(savedRuns(dir) == 0, "nothing is saved")
	})
	admin := env.Redis{Password: "first"}.Client(addr)
	defer admin.Close()
	if err := admin.ConfigSet(t.Context(), "requirepass", "second").Err(); err != nil {
		t.Error(err)
	}
	admin.ClientKillByFilter(t.Context(), "type", "normal")
	if stderr := <-done; !strings.Contains(stderr, rejected) || !strings.Contains(stderr, "--redis-password-file") {
		t.Errorf("got %q, want the rejected user and --redis-password-file", stderr)
	}
}

func TestDrill_PasswordChanges(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for name, hasFile := range map[string]bool{"in the address": false, "in a file": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr, file := processtest.Redis(t, "requirepass first"), filepath.Join(t.TempDir(), "password")
			if err := os.WriteFile(file, []byte("first"), 0o600); err != nil {
				t.Fatal(err)
			}
			args := []string{"--redis=redis://:first@" + addr}
			if hasFile {
				args = []string{"--redis", addr, "--redis-password-file", file}
			}
			d := startDrill(t, append(args, "--timeout=4s", "--trigger", "echo second >"+file+"; "+
				`printf 'auth first\nconfig set requirepass second\nclient kill type normal\n' | `+redisCLI(t, addr, ""))...)
			verdict := safetytext.DrillVerdict(d.result(exitInconclusive))
			if strings.Contains(verdict, rejected) == hasFile || strings.Contains(verdict, "--redis-password-file") == hasFile {
				t.Errorf("verdict = %q, want the rejected user and the option: %v", verdict, !hasFile)
			}
		})
	}
}
