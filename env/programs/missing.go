package programs

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// MissingError means that programs are not installed and have not been fetched. Its message says how to install them.
type MissingError struct {
	Programs []Program
	Reason   error // why they were not fetched; nil if that was not attempted
}

func (e *MissingError) Error() string {
	var names []string
	for _, p := range e.Programs {
		names = append(names, p.Names[0])
	}
	message := "cannot find " + enumerate(names)
	if e.Reason != nil {
		message += ": " + e.Reason.Error()
	}
	return fmt.Sprintf("%s; to install %s yourself, run %s", message, titles(packagesOf(e.Programs)), e.commands())
}

func (e *MissingError) Unwrap() error { return e.Reason }

// A manager is a package manager.
type manager struct {
	program, install string
	name             func(Package) string
}

// command returns the command that installs packages. Root often has no sudo, as in a container.
func (m manager) command() string {
	if os.Geteuid() == 0 {
		return strings.TrimPrefix(m.install, "sudo ")
	}
	return m.install
}

// Without --no-remove, apt would remove an installed MySQL in order to install MariaDB.
var (
	systemManagers = []manager{
		{"apt-get", "sudo apt-get install --no-remove", func(p Package) string { return p.APT }},
		{"brew", "brew install", func(p Package) string { return p.Homebrew }},
		{"dnf", "sudo dnf install", func(p Package) string { return p.DNF }},
	}
	conda = manager{"conda", "conda install -c conda-forge", func(p Package) string { return p.Conda }}
)

// commands returns the commands that install the programs with this system's package managers, or with any that we
// know if it has none of them. conda-forge is always among them, because it needs no root.
func (e *MissingError) commands() string {
	present := slices.DeleteFunc(slices.Clone(systemManagers), func(m manager) bool { return !onPath(m.program) })
	if commands := e.commandsOf(present); commands != nil {
		return strings.Join(append(commands, e.commandsOf([]manager{conda})...), " or ")
	}
	return strings.Join(e.commandsOf(append(slices.Clone(systemManagers), conda)), " or ")
}

// commandsOf returns a command for each of the managers that has all the programs.
func (e *MissingError) commandsOf(managers []manager) (commands []string) {
	for _, m := range managers {
		var names []string
		for _, p := range packagesOf(e.Programs) {
			names = append(names, m.name(p))
		}
		if !slices.Contains(names, "") {
			commands = append(commands, fmt.Sprintf("`%s %s`", m.command(), strings.Join(names, " ")))
		}
	}
	return commands
}

func onPath(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

// packagesOf returns the packages of the programs, each once.
func packagesOf(programs []Program) (packages []Package) {
	for _, p := range programs {
		if !slices.Contains(packages, p.Package) {
			packages = append(packages, p.Package)
		}
	}
	return packages
}

func titles(packages []Package) string {
	var all []string
	for _, p := range packages {
		all = append(all, p.Title)
	}
	return enumerate(all)
}

// enumerate joins words as in "a, b and c".
func enumerate(words []string) string {
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return strings.Join(words, "")
}
