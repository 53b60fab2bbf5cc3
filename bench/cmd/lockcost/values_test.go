package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/flagvalue"
	"lockcost/bench/internal/serverflags"
)

// validValue returns a random value that a flag accepts, or "" if it takes no number, duration, list or SLO.
func validValue(t *testing.T, random *rand.Rand, flag *pflag.Flag) string {
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	number := fmt.Sprint(1 + random.IntN([]int{9, 99, 999}[random.IntN(3)]))
	duration := number + pick("", ".5") + pick("", " ") + pick("us", "ms", "s", "m", "h")
	share := fmt.Sprint(random.IntN(101), pick("%", " %"))
	switch kind := flagvalue.Unwrap(flag).Value.(type) {
	case *rateList:
		return number
	case *percentages:
		return share
	default:
		if flag.Name == "slo" {
			return pick("p99", "P50 ", "job:p99.9") + "=" + duration
		}
		value, known := map[string]string{
			"int": number, "uint64": number, "float64": pick(number, number+".5"), "size": pick(number, "shared"),
			"duration": pick("0", duration, duration), "durationSlice": pick("0", duration, duration), "share": share,
			"stringSlice": pick("race", "/pay", "sentinel="+number, "127.0.0.1:"+number),
			"bool":        "", "string": "", "stringArray": "",
		}[kind.Type()]
		if !known {
			t.Fatalf("--%s has the type %s, for which this test needs values", flag.Name, kind.Type())
		}
		return value
	}
}

func TestValues_JoinedBySpace(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	tested := map[string]bool{}
	for _, c := range newRoot().Commands() {
		c.Flags().VisitAll(func(flag *pflag.Flag) {
			for range 20 {
				a, b := validValue(t, random, flag), validValue(t, random, flag)
				if a == "" {
					return
				}
				tested[flag.Name] = true
				for _, value := range []string{a, b} {
					if err := flag.Value.Set(value); err != nil {
						t.Fatalf("%s --%s %q: %v", c.Name(), flag.Name, value, err)
					}
				}
				joined := a + strings.Repeat(" ", 1+random.IntN(2)) + b
				if flag.Value.Set(joined) == nil {
					t.Fatalf("%s --%s %q was read as %s", c.Name(), flag.Name, joined, flag.Value)
				}
				// A file's list has items that the command line could not have.
				if (setting{flag: flag, values: []string{a, joined}}).apply(c) == nil {
					t.Fatalf("%s with %s: [%s, %s] was read as %s", c.Name(), flag.Name, a, joined, flag.Value)
				}
				if variable := annotation(flag, keyVariable); variable != "" && c.Name() == "run" {
					t.Run("benchmarks", func(t *testing.T) {
						t.Setenv(variable, joined)
						if _, err := serverflags.FromEnvironment(true); !strings.HasPrefix(fmt.Sprint(err), "$"+variable+": want") {
							t.Errorf("%s=%q: got %v, want it refused", variable, joined, err)
						}
					})
				}
			}
		})
	}
	for _, name := range []string{"rate", "slo", "replica-rtt", "duration", "rounds", "sentinel", "utilization"} {
		if !tested[name] {
			t.Errorf("--%s was not tested", name)
		}
	}
}

// These flags are strings, which their commands parse.
func TestNames_JoinedBySpace(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range [][]string{
		{"--paths", "run", "setnx:pool=4 8"},
		{"--paths", "run", "setnx:poll=1ms 2ms"},
		{"--paths", "run", "setnx -wait"},
		{"--paths", "run", "setnx fencing"},
		{"--lock", "review", "setnx:poll=1 2ms"},
		{"--scenario", "failover", "crash- steady"},
	} {
		wantUsageError(t, c[0], c[1], c[0], c[2])
	}
}

func TestRateList_Forms(t *testing.T) {
	for typed, want := range map[string]string{
		"100,200":           "[100 200]",
		"10,50,100,200,500": "[10 50 100 200 500]",
		"3000, 1000":        "[3000 1000]",
		"50, 100":           "[50 100]",
		"0.5,100":           "[0.5 100]",
		"1,500":             `write 1500 for one rate, or "1, 500" for two`,
		"12,200":            `write 12200 for one rate, or "12, 200" for two`,
		" 50,100 ":          `write 50100 for one rate, or "50, 100" for two`,
		"2,000":             "write 2000, without a thousands separator",
		"100,000":           "want plain numbers",
		"1,050, 2000":       "write 1050, without a thousands separator",
		"01,20":             "want plain numbers",
		"100 200":           "want plain numbers",
		"100]":              "want plain numbers",
		"1,500, 3,500":      "write 1500, without a thousands separator",
		"1,500, 3000":       "write 1500 for one rate",
		"1,500,3,500":       "rise or fall",
		"500,500":           "500 is listed twice",
		"1000,500,2000":     "[1000 500 2000]",
		"1000,500,1000":     "1000 is listed twice",
		"1000,2,500":        "write 2500 for one rate",
		"1000, 2, 500":      "[1000 2 500]",
	} {
		var rates rateList
		err := rates.Set(typed)
		got := fmt.Sprint([]float64(rates))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", typed, got, want)
		}
	}
}

func TestValues_ReadWhateverTheHelpSays(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	paths := strings.Fields("out drill sweep logs junit client-config redis-server redis-password-file tls-ca " +
		"tls-cert tls-key")
	commands := strings.Fields("setup start create request state other-request pay-other-card reconcile trigger")
	check := func(c *cobra.Command, flag *pflag.Flag) {
		flag.Usage = "reworded"
		switch {
		case slices.Contains(paths, flag.Name):
			if err := flag.Value.Set("~/x"); err != nil || flag.Value.String() != "/home/me/x" {
				t.Errorf("%s --%s: got %q and %v, want the home directory", c.Name(), flag.Name, flag.Value, err)
			}
		case slices.Contains(commands, flag.Name):
			if (setting{flag: flag, values: []string{"ls", "-l"}}).apply(c) == nil {
				t.Errorf("%s --%s: a list was read as %q", c.Name(), flag.Name, flag.Value)
			}
		}
	}
	for _, c := range newRoot().Commands() {
		c.Flags().VisitAll(func(flag *pflag.Flag) { check(c, flag) })
	}
}
