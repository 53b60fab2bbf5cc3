package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockcost/bench"
	"lockcost/bench/claims"
	"lockcost/env/process"
	"lockcost/results"
	"lockcost/results/store"
	"lockcost/results/text"
)

type claimsFlags struct {
	output
	only   string
	list   bool
	redis  string // path of the program
	seed   uint64
	chosen []claims.Claim
}

// formatMarkdown is a value of --format that only this command has.
const formatMarkdown = "markdown"

func newClaims() *cobra.Command {
	f := &claimsFlags{}
	c := &cobra.Command{
		Use:   "claims",
		Short: "Put to the test what people say about these locks",
		Long: fmt.Sprintf(`Claims tests what people say about Redis locks, on real servers that it starts.
It says for each statement what was measured, and whether the statement holds,
holds with a limit, or does not hold. Some comparisons cannot be decided on a
small machine. All of them take some %.0f minutes.

If a claim depends on the version of Redis, it is tested on the installed one and
on those that "make versions" has unpacked.

Exit status 3 says that some claim could not be tested or decided.`, takes(claims.Catalog()).Minutes()),
		Example: `  lockcost claims
  lockcost claims --list
  lockcost claims --only async-loss,wait-residual
  lockcost claims --format markdown > claims.md`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c, formatMarkdown)
	set := c.Flags()
	set.SortFlags = false
	set.StringVar(&f.only, "only", "", "claims to test, by their ids: a,b,… (default all)")
	set.BoolVar(&f.list, "list", false, "only list the claims, how each is tested and what it needs")
	set.StringVar(&f.redis, "redis-server", "", "program to run instead of the installed redis-server")
	set.Uint64Var(&f.seed, "seed", 0, "of the random order (0: a new one, which is recorded)")
	set.StringVar(&f.out, "out", "", "folder of the results (default results/<UTC time>)")
	return c
}

func takes(some []claims.Claim) (d time.Duration) {
	for _, c := range some {
		d += c.Estimate
	}
	return d
}

// check chooses the claims to test, or says what is wrong with the flags.
func (f *claimsFlags) check(c *cobra.Command) error {
	if err := cmp.Or(
		f.output.check(),
		bench.ErrorIf(c.Flags().Changed("only") && f.only == "", "--only names no claim: leave it out to test all of them"),
		bench.ErrorIf(f.list && f.format == formatMarkdown, "--format markdown: the list comes as text or json"),
		bench.ErrorIf(f.list && f.out != "", "--out: nothing comes out of --list"),
	); err != nil {
		return err
	}
	if f.redis != "" {
		if _, err := (process.Provider{RedisServer: f.redis}).RedisServers(); err != nil {
			return err
		}
	}
	if f.seed == 0 {
		f.seed = uint64(time.Now().UnixNano())
	}
	if f.chosen = claims.Catalog(); f.only == "" {
		return nil
	}
	ids := strings.Split(f.only, ",")
	for i, id := range ids {
		ids[i] = strings.TrimSpace(id)
	}
	var err error
	if f.chosen, err = claims.Find(ids...); err != nil {
		return fmt.Errorf("--only: %w", err)
	}
	return nil
}

func (f *claimsFlags) run(c *cobra.Command, _ []string) error {
	if f.list {
		if err := f.check(c); err != nil {
			return usage(err)
		}
		return f.printList(c)
	}
	m, err := begin(c, &f.output, store.Claims, f.check)
	if err != nil {
		return err
	}
	m.next = "The page for people is " + store.ClaimsPage + "."
	plan := claims.Plan{Claims: f.chosen, Provider: process.Provider{RedisServer: f.redis}, Seed: f.seed}
	record, err := claims.Run(c.Context(), plan, m.dir, m.previous, m.show)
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
			return fmt.Sprintf("%d of %d claims have no answer: the reasons are with them", r.Unanswered(), len(r.Claims))
		},
	})
}

type claimInfo struct {
	ID        string        `json:"id"`
	Statement string        `json:"statement"`
	Method    string        `json:"method"`
	Needs     []claims.Need `json:"needs"`
	TakesNS   int64         `json:"takes_ns"` // roughly, on a machine with two CPUs
	Source    string        `json:"source"`
}

func (f *claimsFlags) printList(c *cobra.Command) error {
	all := make([]claimInfo, len(f.chosen))
	list := ""
	for i, c := range f.chosen {
		all[i] = claimInfo{c.ID, c.Statement, c.Method, c.Needs, int64(c.Estimate), c.Source()}
		var needs []string
		for _, n := range c.Needs {
			needs = append(needs, string(n))
		}
		list += fmt.Sprintf("%s (some %v)\n  “%s”\n  %s\n  Needs %s. In %s.\n\n", c.ID, c.Estimate, c.Statement, c.Method, strings.Join(needs, ", "), c.Source())
	}
	return f.print(c, all, func(w io.Writer) error { _, err := io.WriteString(w, list); return err })
}
