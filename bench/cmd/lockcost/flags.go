package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/flagvalue"
	"lockcost/bench/internal/redact"
	"lockcost/env/spelling"
	"lockcost/plots/text"
	"lockcost/results"
)

// Keys of flag annotations.
const (
	keyGroup    = "group"    // heading in the help
	keyVariable = "variable" // its environment variable; only the flags for a user's servers have one
	keyOrigin   = "origin"   // the variable or file that set the flag
	keyAdvice   = "advice"   // what to do in place of a value that is not among the choices
	keySecret   = "secret"   // the whole value is confidential
	keyAdjust   = "adjust"   // the value may change on resume; the command validates the change
)

func annotate(flag *pflag.Flag, key, value string) {
	if flag.Annotations == nil {
		flag.Annotations = map[string][]string{}
	}
	flag.Annotations[key] = []string{value}
}

func annotation(flag *pflag.Flag, key string) string { return strings.Join(flag.Annotations[key], "") }

// oneOf restricts a flag to some values.
func oneOf(set *pflag.FlagSet, name string, values ...string) {
	_ = set.SetAnnotation(name, flagvalue.Choices, values) // fails only for an undefined flag
}

// checkChoices returns an error if a flag has a value that oneOf does not allow.
func checkChoices(c *cobra.Command) (err error) {
	c.Flags().Visit(func(flag *pflag.Flag) {
		value, choices := flag.Value.String(), flag.Annotations[flagvalue.Choices]
		if choices != nil && value != flag.DefValue && !slices.Contains(choices, value) {
			err = fmt.Errorf("--%s %q: must be %s", flag.Name, value,
				text.JoinNonEmpty("; ", text.List(choices, "or"), annotation(flag, keyAdvice)))
		}
	})
	return err
}

// origin returns the name by which the user set a flag, for use in messages: the environment variable, the key
// in the configuration file, or the flag itself.
func origin(flag *pflag.Flag) string { return cmp.Or(annotation(flag, keyOrigin), "--"+flag.Name) }

// flagError turns an error from parsing a flag into a usage error. If the flag's value may contain a password,
// the message leaves it out.
func flagError(c *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok && sensitive(invalid.GetFlag()) {
		err = fmt.Errorf("invalid value for --%s: %w", invalid.GetFlag().Name, invalid.Unwrap())
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && unknown.GetSpecifiedShortnames() != "" {
		err = fmt.Errorf("unknown flag: -%s; flags begin with --", unknown.GetSpecifiedName()) // as in mysql -pPASSWORD
	}
	if empty, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		if choices := empty.GetFlag().Annotations[flagvalue.Choices]; choices != nil {
			err = fmt.Errorf("--%s needs a value: %s", empty.GetFlag().Name, text.List(choices, "or"))
		}
	}
	return usage(err)
}

// faultPaths are the default of failover and drill. They have one form of each remedy, because failover takes minutes
// for each path, and a drill cannot keep a transaction open for each of its locks.
const faultPaths = "setnx,setnx-wait,fencing,idempotent"

// pathsFlag defines --paths; see clientFlags.paths.
func pathsFlag(set *pflag.FlagSet, paths *string, defaults string) {
	set.StringVar(paths, "paths", defaults, "`list` of paths, or all")
}

// leaseFlags defines --hold and --ttl.
func leaseFlags(set *pflag.FlagSet, hold, ttl *time.Duration) {
	set.DurationVar(hold, "hold", *hold, "duration of the payment, during which the job holds its lock")
	set.DurationVar(ttl, "ttl", *ttl, "lock TTL")
}

// waitFlags defines the arguments of WAIT. replicas is nil if the command chooses their number.
func waitFlags(set *pflag.FlagSet, replicas *int, timeout *time.Duration) {
	if replicas != nil {
		set.IntVar(replicas, "wait-replicas", *replicas, "number of replicas that WAIT requires")
	}
	if timeout != nil {
		set.DurationVar(timeout, "wait-timeout", *timeout, "WAIT timeout in whole milliseconds")
	}
}

func rateFlag(set *pflag.FlagSet, rate *float64) {
	set.Float64Var(rate, "rate", *rate, "jobs per second")
}

func poolFlags(set *pflag.FlagSet, instances, pool *int) {
	set.IntVar(instances, "instances", 0, "number of instances of your service, which share the load (default 1)")
	set.Var((*poolSize)(pool), "pool", "connections to Redis in each instance: the `size` of a pool (go-redis, Jedis, "+
		"redis-py), or shared (Lettuce, ioredis, StackExchange.Redis, and Spring's RedisTemplate.setIfAbsent even with a "+
		"Lettuce pool); by default, a large enough pool")
}

// checkInstances rejects an explicit 0, which a plan would take for the default.
func checkInstances(c *cobra.Command) error {
	if flag := c.Flag("instances"); flag.Changed && flag.Value.String() == "0" {
		return errors.New("--instances 0: must be at least 1")
	}
	return nil
}

func acquireTimeoutFlag(set *pflag.FlagSet, timeout *time.Duration) {
	set.DurationVar(timeout, "acquire-timeout", *timeout, "how long to wait for a held lock")
}

func downAfterFlag(set *pflag.FlagSet, d *time.Duration) {
	set.DurationVar(d, "down-after", *d, "Sentinel's down-after time")
}

var hopEnds = map[results.Hop]string{
	results.ReplicaRTT: "primary and replicas",
	results.LedgerRTT:  "client and ledger",
	results.ClientRTT:  "client and lock server",
}

// rttFlag defines the flag for the RTT of a hop, such as --replica-rtt.
func rttFlag(set *pflag.FlagSet, hop results.Hop, rtt *time.Duration) {
	set.DurationVar(rtt, string(hop), *rtt, "RTT to inject between "+hopEnds[hop])
}

// qualify appends to the help of a shared flag what is special about it in one command.
func qualify(set *pflag.FlagSet, name, text string) { set.Lookup(name).Usage += text }

// attemptTimeoutFlag defines --attempt-timeout, which takes the place of --op-timeout in commands that prolong
// jobs on purpose. In those commands only the acquire can have a timeout, and not the whole job.
func attemptTimeoutFlag(set *pflag.FlagSet, timeout *time.Duration) {
	set.DurationVar(timeout, "attempt-timeout", *timeout, "timeout of one attempt to acquire a lock")
}

// splitList splits a comma-separated list of names, which may have options.
func splitList(list string) []string { return strings.Split(flagvalue.Trim(list), ",") }

func randomSeed() uint64 { return uint64(time.Now().UnixNano()) }

// firstSet returns the first of the named flags that is set, or "".
func firstSet(c *cobra.Command, names ...string) string {
	if i := slices.IndexFunc(names, c.Flags().Changed); i >= 0 {
		return names[i]
	}
	return ""
}

// noArguments is like cobra.NoArgs, but its error has the exit status of a usage error.
func noArguments(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	// A flag without its value takes the next flag instead, whose own value is then left over.
	stray := fmt.Errorf("%s takes no argument, got %q", c.CommandPath(), redact.Address(args[0]))
	if _, err := spelling.YesNo(args[0]); err == nil {
		stray = fmt.Errorf("%w: a flag takes its yes or no after an equals sign", stray)
	}
	return usage(cmp.Or(checkChoices(c), stray))
}

func hotKeyFlags(set *pflag.FlagSet, keys *int, share *float64) {
	set.IntVar(keys, "keys", 0, "number of accounts whose locks the jobs compete for (by default, each order has "+
		"its own lock)")
	set.Var((*percentage)(share), "hot-share", "share of the jobs that lock one of the --keys accounts")
}

// assignments parses the values of a flag that each have the form NAME=VALUE, with one of the given names.
func assignments(flag string, list, names []string) (map[string]string, error) {
	all := map[string]string{}
	for _, item := range list {
		name, value, _ := strings.Cut(item, "=")
		switch name = spelling.Choice(name, names); {
		case value == "" || !slices.Contains(names, name):
			return nil, fmt.Errorf("%s %s: want NAME=VALUE, where NAME is %s", flag, item, text.List(names, "or"))
		case all[name] != "":
			return nil, fmt.Errorf("%s: %s is listed twice", flag, name)
		default:
			all[name] = value
		}
	}
	return all, nil
}

func nagleFlag(set *pflag.FlagSet, nagle *bool) {
	set.BoolVar(nagle, "replica-nagle", false,
		"with --replica-rtt, simulate only a slow replica, whose answers to WAIT Nagle's algorithm delays, as on Valkey "+
			"8.1+; with =false, only a fast one, as on Redis 8.12+ (default: the states of the server that is started)")
}
