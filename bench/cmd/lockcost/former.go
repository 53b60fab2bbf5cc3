package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/results"
)

// formerFlags says what to do about each flag of an earlier version. The advice applies to the commands that have the
// flag in related.
var formerFlags = map[string]struct{ related, advice string }{
	"baseline":         {"trigger", "the baseline lasts 15s, or as long as a shorter --settle"},
	"charges":          {"state", "use --state"},
	"gap":              {"driver", "the drivers wait for each other"},
	"ledger":           {"ledger-engine", "use --ledger-engine"},
	"lock-key":         {"state", "check finds the lock by itself"},
	"min-rate":         {"start-rate", "a sweep goes down to 10 a second, or to a lower --start-rate"},
	"no-provider-keys": {"provider-key", "use --provider-key unsupported"},
	"pay":              {"request", "use --request, with $ID for $ORDER, and let it fail unless the order is paid"},
	"repeat":           {"start-rate", "use --rounds"},
	"sentinels":        {"nodes", "use --nodes sentinel=N"},
	"shard":            {"driver", "use --driver"},
	"slice":            {"driver", "the length of a slice follows from that of the job"},
	"slow-payment":     {"state", "the fault slow-step waits for as long as the lease"},
	"start-at":         {"driver", "the drivers wait for each other"},
	"step":             {"start-rate", "use --duration"},
	"via":              {"nat-map", "use --nat-map"},
	"workers":          {"arrivals", "their number follows from the load; with --redis, use --max-connections"},
}

// formerFlagError returns an error that names the successor of a flag, or nil if the command never had that flag.
func formerFlagError(c *cobra.Command, name string) error {
	former := formerFlags[name]
	switch server, _, _ := strings.Cut(name, "-"); name {
	case "etcd-image", "ledger-image", "postgres-image", "redis-image", "zookeeper-image":
		former.related, former.advice = "image", "use --image "+server+"=…"
	case "etcd-nodes", "redlock-nodes", "zookeeper-nodes":
		former.related, former.advice = "durability", "use --nodes "+server+"=…" // failover's --nodes has only sentinel
	}
	if c.Flags().Lookup(former.related) == nil {
		return nil
	}
	return fmt.Errorf("--%s is gone: %s", name, former.advice)
}

// formerValueError returns an error if a value of a flag has moved to another flag.
func formerValueError(c *cobra.Command, name, value string) error {
	if _, engine := ledgerEngines[value]; name != "ledger" || !engine && value != noLedger {
		return nil
	}
	advice := "remove this setting"
	if c.Flag("ledger-engine") != nil {
		advice += ", and use --ledger-engine " + value + " if lockcost starts the servers"
	}
	return fmt.Errorf("--ledger takes only the URL of your database: %s", advice)
}

// formerRecordError returns an error if a saved record cannot be resumed because it uses a former name.
func formerRecordError(record any) error {
	trials, _ := record.(*results.Failover)
	renamed := func(s results.Scenario) bool { return s.Scenario == "manual" }
	if trials != nil && slices.ContainsFunc(trials.Scenarios, renamed) {
		return errors.New("an earlier version saved these trials, and its scenario manual is now called " +
			"planned-failover: choose another --out")
	}
	return nil
}

// checkFormerSettings returns an error for a variable or a value that only an earlier version has understood.
func checkFormerSettings(c *cobra.Command) (err error) {
	if flag := c.Flag("nat-map"); flag != nil && !flag.Changed && os.Getenv("LOCKCOST_VIA") != "" {
		return fmt.Errorf("$LOCKCOST_VIA is now called $%s", annotation(flag, keyVariable))
	}
	c.Flags().Visit(func(flag *pflag.Flag) { err = cmp.Or(err, formerValueError(c, flag.Name, flag.Value.String())) })
	return err
}
