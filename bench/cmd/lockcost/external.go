package main

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/serverflags"
	"lockcost/env/external"
)

// redisAddressFlags together locate one replicated Redis. They are treated as a unit, so that the
// password or --tls-skip-verify of one Redis is never applied to another.
var redisAddressFlags = []string{"redis", "sentinel", "nat-map",
	"redis-password-file", "tls-server-name", "tls-skip-verify"}

// externalFlags name servers that the user runs.
type externalFlags struct{ *serverflags.Flags }

func (f *externalFlags) flags(c *cobra.Command) {
	group(c, "Your own servers", func(set *pflag.FlagSet) {
		f.Flags = serverflags.Define(set)
		set.VisitAll(func(flag *pflag.Flag) { annotate(flag, keyVariable, serverflags.Variable(flag)) })
	})
}

// named returns the first flag that refers to a user's server, spelled the way the user set it (see origin), or
// "" if there is none.
func (f *externalFlags) named() string {
	if flag := f.Named(); flag != nil {
		return origin(flag)
	}
	return ""
}

func (f *externalFlags) backend(needsRedis bool) (external.Backend, error) {
	return f.Backend(origin, needsRedis)
}

// announce prints the validated addresses to stderr, without passwords. If any came from a
// variable or a file, it does so even when quiet: the user may have forgotten that setting.
func (f *externalFlags) announce(c *cobra.Command, quiet bool) {
	f.Set.VisitAll(func(flag *pflag.Flag) { quiet = quiet && annotation(flag, keyOrigin) == "" })
	if servers, err := f.backend(false); err == nil && !quiet { // the caller reports an error
		fmt.Fprintln(c.ErrOrStderr(), serverflags.Using(servers, func(flag string) string { return origin(c.Flag(flag)) }))
	}
}
