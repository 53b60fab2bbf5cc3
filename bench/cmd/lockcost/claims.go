package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/claims"
	"lockcost/env/process"
	"lockcost/results"
	"lockcost/results/store"
	"lockcost/results/text"
)

type claimsFlags struct {
	output
	only     string
	provider process.Provider
	plan     claims.Plan
}

// formatMarkdown is a value of --format that only this command has.
const formatMarkdown = "markdown"

func newClaims() *cobra.Command {
	f := &claimsFlags{}
	c := &cobra.Command{
		Use:   "claims",
		Short: "Test common claims about Redis locks",
		Long: fmt.Sprintf(`Claims tests common statements about Redis locks on servers that it starts. For each it prints
the measurement and a verdict: holds, holds with a limit, or does not hold. Testing all of them
takes about %.0f minutes. "lockcost list claims" describes the experiments.

Exit status 3 means that a claim could not be tested or decided on this machine.`,
			claims.Estimate(claims.Catalog()).Minutes()),
		Example: `  lockcost claims
  lockcost claims --only async-loss,wait-residual
  lockcost claims --format markdown > claims.md`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c, formatMarkdown)
	group(c, groupCommon, func(set *pflag.FlagSet) {
		set.StringVar(&f.only, "only", "", "`list` of claims to test (default all)")
		redisServerFlag(set, &f.provider)
		set.Uint64Var(&f.plan.Seed, "seed", 0, "seed for the order of slices and trials (default random)")
		f.outFlag(set)
	})
	return c
}

// check validates the flags and selects the claims.
func (f *claimsFlags) check(c *cobra.Command) (err error) {
	if c.Flags().Changed("only") && f.only == "" {
		return errors.New("--only is empty: omit it to test all claims")
	}
	if f.provider.RedisServer != "" {
		if _, err := f.provider.RedisServers(); err != nil {
			return err
		}
	}
	f.plan.Provider, f.plan.Seed = f.provider, seedOrRandom(f.plan.Seed)
	if f.only == "" {
		f.plan.Claims = claims.Catalog()
	} else if f.plan.Claims, err = claims.Find(splitList(f.only)...); err != nil {
		return fmt.Errorf("--only: %w", err)
	}
	return nil
}

func (f *claimsFlags) run(c *cobra.Command, _ []string) error {
	m, err := begin(c, &f.output, store.Claims, f.check)
	if err != nil {
		return err
	}
	m.next = "The report is " + store.ClaimsPage + "."
	record, err := claims.Run(c.Context(), f.plan, m.dir, m.previous, m.show)
	return m.end(record, err, summarizer[results.Claims]{
		count: func(r *results.Claims) int { return len(r.Claims) },
		write: func(w io.Writer, r *results.Claims) error {
			if f.format == formatMarkdown {
				return text.WriteClaimsPage(w, r)
			}
			return text.WriteClaims(w, r)
		},
		problems: func(r *results.Claims) string {
			if r.Unanswered() == 0 {
				return ""
			}
			return fmt.Sprintf("%d of %d claims could not be tested or decided", r.Unanswered(), len(r.Claims))
		},
	})
}
