package programs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"lockcost/env/child"
)

// usesAPT reports whether this is Debian or a system derived from it. Other systems can have apt too, but its
// packages would not run there.
func usesAPT() bool {
	return exists("/etc/debian_version") && onPath("apt-get") && onPath("dpkg-deb")
}

// osRelease returns a field of /etc/os-release, or "" if there is none.
func osRelease(field string) string {
	text, _ := os.ReadFile("/etc/os-release")
	_, value, _ := strings.Cut("\n"+string(text), "\n"+field+"=")
	value, _, _ = strings.Cut(value, "\n")
	return strings.Trim(value, `"`)
}

// systemName identifies the systems that can run the same packages, as in debian-bookworm-amd64.
func systemName() string {
	return osRelease("ID") + "-" + osRelease("VERSION_CODENAME") + "-" + runtime.GOARCH
}

// apt runs apt with the system's package sources, keys and proxies, but with package lists of its own. apt verifies
// the signatures of the lists, and the checksums of the packages, as it does for an installation.
type apt struct {
	dir        string // holds its configuration and its state
	otherSuite bool   // the packages are not made for this system
	updateLog  string // the errors of the last update
}

// inherited matches the settings of the system that say where packages come from and how they are downloaded. The
// others include hooks, which change the system after an update.
var inherited = regexp.MustCompile(`^(Acquire::|Dir::Etc[ :]|APT::Default-Release )`)

// notInherited matches the settings that would accept unsigned lists, or download more lists than we need.
var notInherited = regexp.MustCompile(`(?i)^Acquire::(Allow|IndexTargets)`)

// ownSettings follow the inherited ones. apt sees no installed packages, and no further configuration files.
const ownSettings = `Dir::State "{dir}";
Dir::State::status "{dir}/status";
Dir::Cache "{dir}";
Dir::Cache::srcpkgcache "";
Dir::Log "{dir}";
Dir::Etc::preferences "{dir}/preferences";
Dir::Etc::main "/dev/null";
Dir::Etc::parts "{dir}/empty";
APT::Sandbox::User "root";
Acquire::Languages "none";
Acquire::GzipIndexes "false";
Acquire::Retries "1";
Acquire::http::Timeout "20";
`

// ownPreferences precede the system's. Only root can read the credentials for the packages of Ubuntu Pro.
const ownPreferences = `Package: *
Pin: release o=UbuntuESM*
Pin-Priority: -1

`

// newAPT returns an apt that writes only to dir.
func newAPT(ctx context.Context, dir string) (*apt, error) {
	system, err := run(ctx, exec.Command("apt-config", "dump"))
	if err != nil {
		return nil, err
	}
	var config strings.Builder
	for line := range strings.Lines(system) {
		if inherited.MatchString(line) && !notInherited.MatchString(line) {
			config.WriteString(line)
		}
	}
	config.WriteString(strings.ReplaceAll(ownSettings, "{dir}", dir))
	preferences, _ := os.ReadFile("/etc/apt/preferences") // most systems have none
	return &apt{dir: dir}, errors.Join(
		os.WriteFile(filepath.Join(dir, "preferences"), append([]byte(ownPreferences), preferences...), 0o600),
		os.WriteFile(filepath.Join(dir, "apt.conf"), []byte(config.String()), 0o600),
		os.WriteFile(filepath.Join(dir, "status"), nil, 0o600),
		os.MkdirAll(filepath.Join(dir, "lists", "partial"), 0o700),
		os.Mkdir(filepath.Join(dir, "empty"), 0o700),
	)
}

// command returns a command of apt with our configuration.
func (a *apt) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "APT_CONFIG="+filepath.Join(a.dir, "apt.conf"))
	if a.otherSuite {
		cmd.Args = append(cmd.Args, "-o", "Dir::Etc::sourcelist="+filepath.Join(a.dir, "sources.list"),
			"-o", "Dir::Etc::sourceparts="+filepath.Join(a.dir, "empty"), "-o", "APT::Default-Release=")
	}
	return cmd
}

// update downloads the package lists. A source that fails is no error yet, because most systems have some that we do
// not need. Its message is kept in case a package is then missing.
func (a *apt) update(ctx context.Context) error {
	a.updateLog = ""
	if _, err := run(ctx, a.command("apt-get", "update", "--error-on=any")); err != nil {
		a.updateLog = err.Error()
	}
	return ctx.Err()
}

// needed matches the dependencies that a program needs when it is started by hand. These are its libraries, which for
// Redis 6.0 include two of Lua, and for PostgreSQL the packages of the present version. The others add users, services
// and configuration files.
var needed = regexp.MustCompile(`^(lib[\w.+-]+|zlib1g|lua-(cjson|bitop)|postgresql(-client)?-\d+)$`)

// realName returns the name that this release gives a package. Some have only names with a version, such as
// mariadb-server-core-10.6, of which it takes the newest. If there is none, it returns the given name.
func (a *apt) realName(ctx context.Context, name string) string {
	pattern := "^" + regexp.QuoteMeta(name) + "(-[0-9][0-9.]*)?$"
	out, _ := run(ctx, a.command("apt-cache", "search", "--names-only", pattern)) // the download reports a failure
	// apt also lists the packages that merely provide such a name.
	matches := regexp.MustCompile(pattern).MatchString
	var found []string
	for line := range strings.Lines(out) {
		if offered, _, _ := strings.Cut(line, " "); matches(offered) {
			found = append(found, offered)
		}
	}
	if found == nil || slices.Contains(found, name) {
		return name
	}
	version := func(offered string) (numbers []int) {
		for part := range strings.SplitSeq(strings.TrimPrefix(offered, name+"-"), ".") {
			n, _ := strconv.Atoi(part) // the pattern allows only digits
			numbers = append(numbers, n)
		}
		return numbers
	}
	return slices.MaxFunc(found, func(x, y string) int { return slices.Compare(version(x), version(y)) })
}

// download saves the packages and the dependencies that they need in dir.
func (a *apt) download(ctx context.Context, dir string, names []string) error {
	var packages []string
	for _, name := range names {
		packages = append(packages, a.realName(ctx, name))
	}
	out, err := run(ctx, a.command("apt-cache", append([]string{"depends", "--important", "--recurse"}, packages...)...))
	if err != nil {
		err = fmt.Errorf("no apt source offers %s, which Ubuntu has in universe: %w", packages[0], err)
	} else {
		all := closure(packages, parseDependencies(out), func(name string) bool {
			// The system's dynamic loader works only with the system's C library. LLVM is larger than all the rest,
			// and serves only PostgreSQL's JIT compiler, which we switch off.
			return needed.MatchString(name) && (name != "libc6" || a.otherSuite) && !strings.HasPrefix(name, "libllvm")
		})
		cmd := a.command("apt-get", append([]string{"download"}, all...)...)
		cmd.Dir = dir
		_, err = run(ctx, cmd)
	}
	if err != nil && a.updateLog != "" {
		return fmt.Errorf("%s; %w", a.updateLog, err)
	}
	return err
}

// parseDependencies reads the output of apt-cache depends. Of several alternatives it keeps the first, and in place of
// a virtual package the first package that provides it.
func parseDependencies(output string) map[string][]string {
	dependencies := map[string][]string{}
	var owner string
	var afterAlternative, wantProvider bool
	for line := range strings.Lines(output) {
		switch kind, name, isDependency := strings.Cut(strings.TrimSpace(line), ": "); {
		case line[0] != ' ':
			owner = kind
		case isDependency:
			wantProvider = !afterAlternative && name[0] == '<'
			if !afterAlternative && !wantProvider {
				dependencies[owner] = append(dependencies[owner], name)
			}
			afterAlternative = kind[0] == '|'
		case wantProvider:
			dependencies[owner], wantProvider = append(dependencies[owner], kind), false
		}
	}
	return dependencies
}

// closure returns the packages, and all that can be reached from them through dependencies that follow accepts.
func closure(packages []string, dependencies map[string][]string, follow func(name string) bool) []string {
	all := slices.Clone(packages)
	for i := 0; i < len(all); i++ {
		for _, name := range dependencies[all[i]] {
			if follow(name) && !slices.Contains(all, name) {
				all = append(all, name)
			}
		}
	}
	return all
}

// run returns the standard output of a command. If that fails, the error has its first few messages. The command and
// its children are killed when ctx ends, or if this process dies.
func run(ctx context.Context, cmd *exec.Cmd) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.Env = &stdout, &stderr, append(cmd.Environ(), "LC_ALL=C")
	exited, err := child.Start(cmd, child.Options{NewGroup: true, KillGroup: true})
	if err != nil {
		return "", err
	}
	select {
	case <-exited:
	case <-ctx.Done():
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		<-exited
		return "", context.Cause(ctx)
	}
	if cmd.ProcessState.Success() {
		return stdout.String(), nil
	}
	return "", fmt.Errorf("%s %s (%v): %s", filepath.Base(cmd.Path), cmd.Args[1], cmd.ProcessState, gist(stderr.String()))
}

// gist returns the first messages of a command that has failed. Those about a full disk come first, and apt's warnings
// last, because it repeats itself for each source and each package.
func gist(stderr string) string {
	const maxMessages = 2
	rank := func(message string) int {
		switch {
		case mentionsFullDisk(message):
			return 0
		case strings.HasPrefix(message, "W: "):
			return 2
		}
		return 1
	}
	messages := strings.Split(strings.TrimSpace(stderr), "\n")
	slices.SortStableFunc(messages, func(a, b string) int { return rank(a) - rank(b) })
	return strings.Join(messages[:min(len(messages), maxMessages)], "; ")
}

func mentionsFullDisk(message string) bool {
	return strings.Contains(strings.ToLower(message), syscall.ENOSPC.Error())
}
