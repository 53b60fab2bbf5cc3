package processtest

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockcost/env/child"
	"lockcost/env/envtest"
	"lockcost/env/internal/assembly"
	"lockcost/env/process"
)

// Placeholders for use in the settings of Redis and Sentinel. Each is replaced by a free port.
const (
	Port      = "{port}" // the port that the server listens on
	OtherPort = "{other port}"
)

// Redis starts one Redis server with its own settings, each a line of
// configuration, and returns its address. The server ends with the test. If it
// is not installed, the test is skipped, or fails if CI is set.
func Redis(t testing.TB, settings ...string) (addr string) {
	t.Helper()
	return RedisOf(t, Installed, settings...)
}

// Sentinel is like Redis, for a Sentinel.
func Sentinel(t testing.TB, settings ...string) (addr string) {
	t.Helper()
	return SentinelOf(t, Installed, settings...)
}

// RedisOf is Redis with a certain version.
func RedisOf(t testing.TB, v Version, settings ...string) (addr string) {
	t.Helper()
	return serve(t, v.Program(t), redisConfig(append([]string{`save ""`}, settings...)), configFile)
}

// SentinelOf is Sentinel with a certain version.
func SentinelOf(t testing.TB, v Version, settings ...string) (addr string) {
	t.Helper()
	return serve(t, v.Program(t), redisConfig(settings), configFile, "--sentinel")
}

func redisConfig(settings []string) string {
	return "port " + Port + "\nbind 127.0.0.1\n" + strings.Join(settings, "\n") + "\n"
}

// configFile is the name of a program's configuration in its working directory.
const configFile = "server.conf"

// Command returns the command of a server, and the options with which to start it so that it does not run as root.
// It calls fill with the empty working directory before it gives that to the server's user.
func Command(t testing.TB, fill func(dir string) error, program string, args ...string) (*exec.Cmd, child.Options) {
	t.Helper()
	shared := PublicDir(t)
	dir := filepath.Join(shared, "work")
	if err := errors.Join(os.Mkdir(dir, 0o700), fill(dir)); err != nil {
		t.Fatal(err)
	}
	program, credential, err := process.DropRoot(program, shared, dir)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = dir, process.Environ()
	return cmd, child.Options{NewGroup: true, Credential: credential}
}

// serve runs a program until the test ends, and returns its address once it listens. Port
// and OtherPort are replaced in config.
func serve(t testing.TB, program, config string, args ...string) string {
	t.Helper()
	var log bytes.Buffer
	for range 5 { // another program may take the port before the server does
		port := freePort(t)
		addr := "127.0.0.1:" + port
		text := strings.NewReplacer(Port, port, OtherPort, freePort(t)).Replace(config)
		cmd, options := Command(t, func(dir string) error {
			file := filepath.Join(dir, configFile)
			// A Sentinel rewrites the file, and may run as another user.
			return errors.Join(os.WriteFile(file, []byte(text), 0o600), os.Chmod(file, 0o666))
		}, program, args...)
		cmd.Stdout, cmd.Stderr = &log, &log
		exited, err := child.Start(cmd, options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if !child.Wait(exited, 0) { // otherwise the PID may have been reused
				_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
				<-exited
			}
		})
		envtest.Eventually(t, program, func() error {
			if envtest.CheckNotListening(addr) == nil && !child.Wait(exited, 0) {
				return errors.New("it neither listens nor exits")
			}
			return nil
		})
		if !child.Wait(exited, 0) {
			return addr
		}
	}
	t.Fatalf("%s exits with this configuration:\n%s\n%s", program, config, &log)
	return ""
}

func freePort(t testing.TB) string {
	t.Helper()
	addr, err := assembly.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimPrefix(addr, "127.0.0.1:")
}
