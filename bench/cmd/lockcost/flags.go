package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/redact"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/workloads"
)

// Keys of flag annotations.
const (
	keyGroup    = "group"    // heading in the help
	keyVariable = "variable" // its environment variable; only the flags for a user's servers have one
	keyOrigin   = "origin"   // the variable or file that set the flag
	keyChoices  = "choices"  // the allowed values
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
	_ = set.SetAnnotation(name, keyChoices, values) // fails only for an undefined flag
}

// checkChoices returns an error if a flag has a value that oneOf does not allow.
func checkChoices(c *cobra.Command) (err error) {
	c.Flags().Visit(func(flag *pflag.Flag) {
		value, choices := flag.Value.String(), flag.Annotations[keyChoices]
		if choices != nil && value != flag.DefValue && !slices.Contains(choices, value) {
			err = fmt.Errorf("--%s %q: must be %s", flag.Name, value, text.List(choices, "or"))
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
		if choices := empty.GetFlag().Annotations[keyChoices]; choices != nil {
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

// rateList is a flag for one or more rates, such as 1000,3000.
type rateList []float64

func (r *rateList) Type() string { return "list" }

func (r *rateList) String() string {
	var all []string
	for _, rate := range *r {
		all = append(all, strconv.FormatFloat(rate, 'f', -1, 64))
	}
	return strings.Join(all, ",")
}

func (r *rateList) Set(s string) error {
	*r = nil
	for _, text := range splitList(s) {
		rate, err := strconv.ParseFloat(text, 64)
		thousands := len(*r) > 0 && len(text) == 3 && (text[0] == '0' || rate >= 20*(*r)[0]) // as in 1,500
		if err != nil || thousands || len(*r) > 0 && !(min(rate, (*r)[0]) > 0) {
			return errors.New("want numbers without a thousands separator, such as 1000 or 1000,3000")
		}
		*r = append(*r, rate)
	}
	return nil
}

func poolFlags(set *pflag.FlagSet, instances, pool *int) {
	set.IntVar(instances, "instances", 0, "number of instances of your service, which share the load (default 1)")
	set.Var((*poolSize)(pool), "pool", "connections to Redis in each instance: the `size` of a pool (go-redis, Jedis, "+
		"redis-py), or shared (Lettuce, ioredis, StackExchange.Redis, and Spring's RedisTemplate.setIfAbsent even with a "+
		"Lettuce pool); on a Cluster, to each shard; by default, a large enough pool")
}

// poolSize is a flag for workloads.Settings.Pool.
type poolSize int

func (p *poolSize) Type() string { return "size" }

func (p *poolSize) String() string { return workloads.FormatPool(int(*p)) }

func (p *poolSize) Set(s string) error {
	size, err := workloads.ParsePool(s)
	*p = poolSize(size)
	return err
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

// oneReplicaRTT is a flag for a duration that says what to give in place of a list.
type oneReplicaRTT struct{ pflag.Value }

func (r oneReplicaRTT) Set(value string) error {
	if strings.Contains(value, ",") {
		return errors.New("want one RTT; " + experiment.WhichReplica)
	}
	return r.Value.Set(value)
}

// qualify appends to the help of a shared flag what is special about it in one command.
func qualify(set *pflag.FlagSet, name, text string) { set.Lookup(name).Usage += text }

// attemptTimeoutFlag defines --attempt-timeout, which takes the place of --op-timeout in commands that prolong
// jobs on purpose. In those commands only the acquire can have a timeout, and not the whole job.
func attemptTimeoutFlag(set *pflag.FlagSet, timeout *time.Duration) {
	set.DurationVar(timeout, "attempt-timeout", *timeout, "timeout of one attempt to acquire a lock")
}

// splitList splits a comma-separated list of names, ignoring spaces.
func splitList(list string) []string { return strings.Split(strings.ReplaceAll(list, " ", ""), ",") }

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
	return usage(cmp.Or(checkChoices(c), stray))
}

// percentage is a flag for a share, written as 2%. Its value is from 0 to 1.
type percentage float64

func (p *percentage) String() string { return fmt.Sprintf("%.10g%%", 100*float64(*p)) }

func (p *percentage) Type() string { return "share" }

func (p *percentage) Set(s string) error {
	number, marked := strings.CutSuffix(strings.TrimSpace(s), "%")
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || !(n >= 0 && n <= 100) || !marked && n != 0 { // 0.5 could mean 0.5% or 50%
		return errors.New("want a percentage from 0% to 100%")
	}
	*p = percentage(n / 100)
	return nil
}

// percentages is a flag for a list of shares.
type percentages []float64

func (p *percentages) Type() string { return "list" }

func (p *percentages) String() string {
	var all []string
	for _, share := range *p {
		all = append(all, (*percentage)(&share).String())
	}
	return strings.Join(all, ",")
}

func (p *percentages) Set(s string) error {
	*p = nil
	for text := range strings.SplitSeq(s, ",") {
		var share percentage
		if err := share.Set(text); err != nil {
			return err
		}
		*p = append(*p, float64(share))
	}
	return nil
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
		switch name, value, _ := strings.Cut(item, "="); {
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

// roundDuration is the value of run's --duration, such as 400ms or 400ms,job=2s.
type roundDuration struct{ all, job *time.Duration }

func (d roundDuration) Type() string { return "duration" }

func (d roundDuration) String() string {
	if *d.job == 0 {
		return d.all.String()
	}
	return fmt.Sprintf("%v,job=%v", *d.all, *d.job)
}

func (d roundDuration) Set(s string) (err error) {
	all, job, both := strings.Cut(s, ",job=")
	*d.job = 0
	if *d.all, err = time.ParseDuration(all); err == nil && both {
		*d.job, err = time.ParseDuration(job)
	}
	if err != nil {
		return errors.New("want a duration such as 400ms, or two as in 400ms,job=2s")
	}
	return nil
}
