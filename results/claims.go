package results

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ClaimsSchema is the schema of claims.json.
const ClaimsSchema = "lockcost/claims/v2"

// Claims is the record of a test of claims, the content of claims.json.
type Claims struct {
	Schema      string    `json:"schema"`
	StartedAt   time.Time `json:"started_at"`
	EndedAt     time.Time `json:"ended_at"`
	Interrupted bool      `json:"interrupted"`         // not all claims were tested
	Arguments   []string  `json:"arguments,omitempty"` // see Capacity
	// Environment describes the machine. Its servers are all those that any claim
	// was tested on, with one entry for each version.
	Environment Environment `json:"environment"`
	Claims      []Claim     `json:"claims"`
}

// Claim is one statement, and the result of its test.
type Claim struct {
	ID        string       `json:"id"`
	Statement string       `json:"statement"`
	Measured  string       `json:"measured"` // a sentence with the numbers; "" if the claim was not tested
	Verdict   ClaimVerdict `json:"verdict"`
	Reason    string       `json:"reason"` // for the verdict, or for not testing the claim
	Method    string       `json:"method"` // how the claim is tested, in a sentence or two
	// Source is the file in this repository that has the experiment and its
	// thresholds.
	Source string `json:"source"`
	// Values holds the measurements, in a JSON object that differs from claim to
	// claim. Measured, Verdict and Reason are computed from them. It is null if the
	// claim was not tested.
	Values json.RawMessage `json:"values"`
	// Servers are the servers of the test, with their versions.
	Servers []string `json:"servers"`
	// Evidence lists the directories with the runs, sweeps and fault experiments of the
	// test, relative to the directory of the claims. `lockcost plot` can draw them.
	Evidence   []string  `json:"evidence,omitempty"`
	StartedAt  time.Time `json:"started_at"`
	DurationNS int64     `json:"took_ns"`
}

// ClaimVerdict is the result of testing a claim.
type ClaimVerdict string

const (
	Holds          ClaimVerdict = "holds"
	HoldsWithLimit ClaimVerdict = "holds with a limit"
	DoesNotHold    ClaimVerdict = "does not hold"
	Undecided      ClaimVerdict = "cannot be decided here" // the machine is too small for a fair comparison
	NotRun         ClaimVerdict = "not run"
)

// ClaimVerdicts lists the verdicts in the order of the tables.
var ClaimVerdicts = []ClaimVerdict{Holds, HoldsWithLimit, DoesNotHold, Undecided, NotRun}

// NotRun counts the claims that were not tested.
func (c *Claims) NotRun() int { return c.count(NotRun) }

// Unanswered counts the claims that were not tested or could not be decided.
func (c *Claims) Unanswered() int { return c.count(NotRun) + c.count(Undecided) }

func (c *Claims) count(v ClaimVerdict) (n int) {
	for _, claim := range c.Claims {
		if claim.Verdict == v {
			n++
		}
	}
	return n
}

// VerdictCounts formats the number of claims with each verdict.
func (c *Claims) VerdictCounts() string {
	var parts []string
	for _, v := range ClaimVerdicts {
		if n := c.count(v); n > 0 {
			parts = append(parts, fmt.Sprintf("%s: %d", v, n))
		}
	}
	return strings.Join(parts, ", ")
}

// Versions returns the names of servers with their versions, each once: "Redis
// 7.0.15".
func Versions(servers []Server) (names []string) {
	for _, s := range servers {
		version := s.Version
		if i := strings.IndexAny(version, "-+"); i > 0 { // MariaDB appends more words to its version
			version = version[:i]
		}
		name := strings.TrimSpace(s.Kind + " " + version)
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// AddServers adds servers to the environment and returns their Versions.
func (c *Claims) AddServers(servers []Server) []string {
	for _, s := range servers {
		same := func(o Server) bool { return o.Kind == s.Kind && o.Version == s.Version }
		if !slices.ContainsFunc(c.Environment.Servers, same) {
			c.Environment.Servers = append(c.Environment.Servers,
				Server{Kind: s.Kind, Version: s.Version, Settings: map[string]string{}})
		}
	}
	return Versions(servers)
}
