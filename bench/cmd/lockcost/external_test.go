package main

import (
	"bytes"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/process/processtest"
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
