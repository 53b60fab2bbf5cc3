package assembly

import (
	_ "embed"
	"net"
	"slices"
	"strconv"

	"lockcost/env"
)

// The scripts find the server's program and become the server.
//
//go:embed redis.sh
var redisScript string

//go:embed ledger.sh
var ledgerScript string

// MaxConnections is enough for the most workers that a run has at 1000/s. The
// ledger's default of 151 is not.
const MaxConnections = 2000

// ProgramVariable is the environment variable with the program that the scripts
// of Redis and the ledger run. Without it they look for one.
const ProgramVariable = "LOCKCOST_PROGRAM"

// Command returns the command that runs a server. The server's text is its
// configuration or, for a ledger, its first SQL. A script expects the text in
// env.ConfigVariable. A service without a script expects it in at.File, and the
// command then begins with the service's name.
func Command(inst env.Instance, kind env.Kind, service *env.Service) []string {
	shell := func(script string, args ...string) []string {
		return append([]string{"/bin/sh", "-c", script, "lockcost"}, args...)
	}
	switch {
	case service != nil && service.Script == "":
		return slices.Concat([]string{service.Name}, service.Arguments, []string{inst.File})
	case service != nil:
		return shell(service.Script, inst.File, strconv.Itoa(inst.Number))
	case kind == env.KindLedger:
		_, port, _ := net.SplitHostPort(inst.Addr)
		return shell(ledgerScript, inst.Dir, "--bind-address=127.0.0.1", "--port="+port,
			"--skip-name-resolve", "--max-connections="+strconv.Itoa(MaxConnections))
	case kind == env.KindSentinel:
		return shell(redisScript, inst.File, "--sentinel")
	}
	return shell(redisScript, inst.File)
}
