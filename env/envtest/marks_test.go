package envtest

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func markInHelper(t *testing.T) { Idle(t) }

// The marked tests run in a child process, since some of them fail.
func TestMarks(t *testing.T) {
	const variable = "LOCKCOST_TEST_MARKS"
	if os.Getenv(variable) != "" {
		t.Run("long", func(t *testing.T) { Long(t) })
		t.Run("long and idle", func(t *testing.T) { Long(t); Idle(t) })
		t.Run("weekly", func(t *testing.T) { Weekly(t) })
		t.Run("postgres", func(t *testing.T) { Weekly(t, "postgres") })
		t.Run("mariadb", func(t *testing.T) { Weekly(t, "postgres") })
		t.Run("helper", markInHelper)
		return
	}
	result := regexp.MustCompile(`--- (\w+): TestMarks/`)
	for marks, want := range map[string]string{
		"":          "SKIP SKIP SKIP SKIP PASS FAIL",
		"long":      "PASS SKIP SKIP SKIP PASS FAIL",
		"long,idle": "PASS PASS SKIP SKIP PASS FAIL",
		"weekly":    "SKIP SKIP PASS PASS PASS FAIL",
		"all":       "PASS PASS PASS PASS PASS FAIL",
		"slow":      "FAIL FAIL FAIL FAIL PASS FAIL",
	} {
		child := exec.Command(os.Args[0], "-test.run=^TestMarks$", "-test.v")
		child.Env = append(os.Environ(), variable+"=1", marksVariable+"="+marks)
		out, _ := child.CombinedOutput()
		var got []string
		for _, match := range result.FindAllStringSubmatch(string(out), -1) {
			got = append(got, match[1])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s=%s: want %s, got:\n%s", marksVariable, marks, want, out)
		}
	}
}
