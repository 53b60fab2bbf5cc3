package programs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// UnpackSuite unpacks packages of a Debian suite into dir, unless that exists. They come with their own C library, so
// the suite may be newer than the system. The programs are in dir/bin.
//
// On Ubuntu, this takes the packages debian-archive-keyring and debootstrap. Its own releases with the same programs
// leave its mirrors after nine months.
func UnpackSuite(ctx context.Context, dir, suite string, packages []string) error {
	work, err := openWorkDir(ctx, filepath.Dir(dir), toStderr)
	if err != nil {
		return err
	}
	defer work.close()
	if exists(dir) {
		return nil
	}
	apt, err := newAPT(ctx, work.path)
	if err != nil {
		return err
	}
	if err := apt.switchSuite(ctx, suite); err != nil {
		return err
	}
	return work.publish(dir, func(tree string) error { return apt.unpack(ctx, tree, packages) })
}

// switchSuite replaces the system's sources with a suite of Debian.
func (a *apt) switchSuite(ctx context.Context, suite string) error {
	mirror, err := a.debianMirror(ctx)
	if err != nil {
		return err
	}
	source := fmt.Sprintf("deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] %s %s main\n", mirror, suite)
	if err := os.WriteFile(filepath.Join(a.dir, "sources.list"), []byte(source), 0o600); err != nil {
		return err
	}
	a.otherSuite = true
	if err := a.update(ctx); err != nil || a.updateLog == "" {
		return err
	}
	return errors.New(a.updateLog)
}

// debianMirror returns the mirror in the system's sources. Only Debian has one there, so the other systems get that of
// debootstrap, as the container image does.
func (a *apt) debianMirror(ctx context.Context) (string, error) {
	if osRelease("ID") != "debian" {
		script, err := os.ReadFile("/usr/sbin/debootstrap")
		if match := regexp.MustCompile(`(?m)^DEF_MIRROR="(.+)"$`).FindSubmatch(script); match != nil {
			return string(match[1]), nil
		}
		return "", errors.Join(errors.New("this system needs debootstrap to find a mirror of Debian"), err)
	}
	if err := a.update(ctx); err != nil { // only its release file tells Debian's archive from a vendor's
		return "", err
	}
	targets, err := run(ctx, a.command("apt-get", "indextargets", "--format", "$(REPO_URI)",
		"Created-By: Packages", "Origin: Debian", "Label: Debian"))
	if mirror, _, _ := strings.Cut(targets, "\n"); mirror != "" {
		return mirror, nil
	}
	return "", errors.Join(fmt.Errorf("apt reaches no mirror of Debian. %s", a.updateLog), err)
}
