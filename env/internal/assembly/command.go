package assembly

import (
	_ "embed"
	"slices"
	"strconv"

	"lockcost/env"
)

// The scripts locate the server's executable and exec it.
//
//go:embed redis.sh
var redisScript string

//go:embed ledger.sh
var ledgerScript string

// maxConnections is the ledger's connection limit. The default of 151 is too low for the
// workers of a run at 1000/s.
const maxConnections = 2000

// ProgramVariable names the environment variable that tells the Redis and ledger scripts
// which executable to run. If it is unset, they search the PATH.
const ProgramVariable = "LOCKCOST_PROGRAM"

// Command returns the command line of a server. Scripts read the configuration (for a
// ledger, its init SQL) from env.ConfigVariable. A service without a script reads
// inst.File, and its command starts with the service's name.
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
		return append(shell(ledgerScript, inst.Dir, "--bind-address=127.0.0.1", "--port="+portOf(inst.Addr),
			"--skip-name-resolve", "--max-connections="+strconv.Itoa(maxConnections)), inst.Options...)
	case kind == env.KindSentinel:
		return shell(redisScript, inst.File, "--sentinel")
	}
	return shell(redisScript, inst.File)
}
