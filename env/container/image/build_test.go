package image_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"lockcost/env/envtest"
)

// The labels of an image list its packages. An image that has everything is not
// built again.
func TestBuild(t *testing.T) {
	requireBuilder(t)
	id, err := exec.Command("docker", "image", "inspect", "--format", "{{.Id}}", localImage).Output()
	if err != nil {
		envtest.Missing(t, "there is no image "+localImage+": run ./build")
	}
	labels := docker(t, "image", "inspect", "--format", "{{json .Config.Labels}}", localImage)
	for _, want := range []string{`"project":"lockcost"`, `"suite":"bookworm"`, "redis-server ", "mariadb-server-core ",
		"libzookeeper-java ", ", etcd 3."} {
		if !strings.Contains(labels, want) {
			t.Errorf("labels %s lack %s", labels, want)
		}
	}
	inside := docker(t, "run", "--rm", "--network=none", localImage, "sh", "-c",
		"redis-server --version && mariadbd --version && id redis && etcd --version && java -version 2>&1 &&"+
			"ls /usr/share/java/zookeeper.jar && ls /usr/sbin/policy-rc.d 2>&1 || :")
	for _, want := range []string{"Redis server v=", "MariaDB", "(redis)", "etcd Version: 3.", "OpenJDK",
		"zookeeper.jar\n", "policy-rc.d': No such file"} {
		if !strings.Contains(inside, want) {
			t.Errorf("%q is not in: %s", want, inside)
		}
	}
	again := build(t, t.TempDir())
	if again.status != 0 || again.stdout != localImage+"\n" || !strings.Contains(again.stderr, "already exists") {
		t.Errorf("second build: status %d, stdout %q, stderr: %s", again.status, again.stdout, again.stderr)
	}
	if now, _ := exec.Command("docker", "image", "inspect", "--format", "{{.Id}}", localImage).Output(); !bytes.Equal(now,
		id) {
		t.Errorf("image %s was built again, as %s", id, now)
	}
}

// An image of an older version of the script or of go.mod is built again. Images
// that are not ours are kept.
func TestBuild_OutdatedImage(t *testing.T) {
	requireBuilder(t)
	for labels, missing := range map[string]string{
		`project=lockcost packages="redis-server 5:7.0.15-1, etcd 3.0.0"`: "lacks mariadb-server-core libzookeeper-java " +
			"default-jre-headless etcd 3.",
		`project=another packages="redis-server 5:7.0.15-1"`: "",
		`maintainer=somebody`:                                "",
	} {
		tag := testTag(t)
		c := exec.Command("docker", "import", "--change", "LABEL "+labels, "-", tag)
		c.Stdin = bytes.NewReader(make([]byte, 1024)) // empty tar archive
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("docker import: %v: %s", err, out)
		}
		got := build(t, t.TempDir(), "--tag", tag, "--mirror", "http://127.0.0.1:1/")
		reused := strings.Contains(got.stderr, "already exists")
		if reused != (missing == "") || reused != (got.status == 0) || !strings.Contains(got.stderr, missing) {
			t.Errorf("an image of %s: status %d, stderr: %s", labels, got.status, got.stderr)
		}
	}
}

// The error names the wrong option, or what is missing on the machine.
func TestBuild_Errors(t *testing.T) {
	requireBuilder(t)
	noPrograms := t.TempDir()
	for name, c := range map[string]struct {
		args, env []string
		status    int
		wantErr   string
	}{
		"unknown option":   {args: []string{"--frobnicate"}, status: 2, wantErr: "unknown option --frobnicate"},
		"no value":         {args: []string{"--suite"}, status: 2, wantErr: "--suite needs a value"},
		"empty value":      {args: []string{"--tag="}, status: 2, wantErr: "--tag needs a value"},
		"invalid packages": {args: []string{"--packages", "a b"}, status: 2, wantErr: "comma-separated"},
		"invalid suite":    {args: []string{"--suite", "../x"}, status: 2, wantErr: "is not a valid suite"},
		"invalid tag":      {args: []string{"--tag", "UPPER"}, status: 2, wantErr: "is not a valid image name"},
		"unknown suite":    {args: []string{"--suite", "nosuchsuite"}, status: 1, wantErr: "nosuchsuite"},
		"unknown package":  {args: []string{"--packages", "no-such-package"}, status: 1, wantErr: "no-such-package"},
		"no mirror":        {args: []string{"--mirror", "http://127.0.0.1:1/"}, status: 1, wantErr: "http://127.0.0.1:1/"},
		"no engine": {env: []string{"DOCKER_HOST=unix:///nonexistent/docker.sock"}, status: 1,
			wantErr: "the Docker engine does not answer"},
		"no docker": {env: []string{"PATH=" + noPrograms}, status: 1, wantErr: "docker not found"},
		"no TMPDIR": {env: []string{"TMPDIR=/nonexistent"}, status: 1, wantErr: "is TMPDIR right?"},
	} {
		t.Run(name, func(t *testing.T) {
			envtest.Weekly(t, "unknown_package")
			tmp := t.TempDir()
			got := run(t, command(tmp, c.env, append([]string{"--tag", testTag(t)}, c.args...)...))
			if got.status != c.status || got.stdout != "" || !strings.Contains(got.stderr, c.wantErr) {
				t.Errorf("status %d (want %d), stdout %q, stderr: %s", got.status, c.status, got.stdout, got.stderr)
			}
			assertEmpty(t, tmp)
		})
	}
}

// If it is terminated while it installs packages, it leaves no file, mount or
// process.
func TestBuild_SIGTERM(t *testing.T) {
	envtest.Weekly(t)
	requireBuilder(t)
	tmp := t.TempDir()
	c := command(tmp, nil, "--tag", testTag(t), "--packages", "redis-server")
	c.Stderr = &trigger{at: "Unpacking required", do: func() { _ = c.Process.Signal(syscall.SIGTERM) }}
	err := c.Run()
	if status := c.ProcessState.ExitCode(); status != 128+int(syscall.SIGTERM) {
		t.Errorf("%v; stderr: %s", err, c.Stderr)
	}
	assertEmpty(t, tmp)
	mounts, err := os.ReadFile("/proc/mounts")
	if err != nil || bytes.Contains(mounts, []byte(tmp)) {
		t.Errorf("%v; mounts are left: %s", err, mounts)
	}
	envtest.Eventually(t, "every process ends", func() error { // a killed one may take a moment
		if left := processesIn(tmp); len(left) > 0 {
			return fmt.Errorf("left: %v", left)
		}
		return nil
	})
}
