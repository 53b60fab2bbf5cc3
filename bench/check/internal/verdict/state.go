package verdict

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"lockcost/bench/check/internal/trace"
	"lockcost/results/units"
)

// This file describes the states that the user's command prints.

// checksum tells wrong states apart, because only the user knows which of them is worse.
func checksum(state string) string {
	return fmt.Sprintf("-%04x", uint16(crc32.ChecksumIEEE([]byte(state))))
}

// difference describes how a state differs from those of serial runs. Of a long state it shows one line.
func difference(state string, candidates []Serial) string {
	var wanted []string
	for _, s := range candidates {
		if line, got, want := FirstDifference(state, s.State); line > 0 && max(len(state), len(s.State)) > stateWidth {
			return fmt.Sprintf("line %d of the state is %s, but %s after a serial run", line, Show(got), Show(want))
		}
		if want := Show(s.State); !slices.Contains(wanted, want) {
			wanted = append(wanted, want)
		}
	}
	return fmt.Sprintf("the state is %s, but %s after a serial run", Show(state), strings.Join(wanted, " or "))
}

const stateWidth = 200

// FirstDifference returns the first line in which two states differ. Its number is 0 if both have only one line.
func FirstDifference(a, b string) (number int, lineA, lineB string) {
	if !strings.Contains(a+b, "\n") {
		return 0, a, b
	}
	for number = 1; ; number++ {
		lineA, a, _ = strings.Cut(a, "\n")
		lineB, b, _ = strings.Cut(b, "\n")
		if lineA != lineB || a+b == "" {
			return number, lineA, lineB
		}
	}
}

// Show returns a state for use in a sentence.
func Show(state string) string {
	if _, err := strconv.ParseFloat(state, 64); err == nil {
		return state
	}
	if state == "" {
		return "empty"
	}
	line := trace.Printable(strings.NewReplacer("\t", " ", "\n", "; ").Replace(state))
	return "'" + units.Shorten(line, stateWidth) + "'"
}
