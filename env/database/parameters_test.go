package database

import (
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

func TestParse_FilesInTheHomeDirectory(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	for _, dsn := range []string{
		"mysql://h/d?ssl-ca=~/ca.pem", "u@tcp(h)/d?ssl-ca=~%2Fca.pem",
		"postgres://h/d?sslmode=verify-ca&sslrootcert=~/ca.pem",
	} {
		if _, err := Parse(dsn); err == nil || !strings.Contains(err.Error(), "/home/me/ca.pem") {
			t.Errorf("%s: got %v, want it to miss the file in the home directory", dsn, err)
		}
	}
}

func TestClassify_EndedSessions(t *testing.T) {
	for _, err := range []error{
		&mysql.MySQLError{Number: 4031, Message: "The client was disconnected by the server because of inactivity."},
		&pgconn.PgError{Severity: "FATAL", Code: "25P04", Message: "terminating connection due to transaction timeout"},
	} {
		if got := Classify(err); got != ConnectionLost {
			t.Errorf("%v: got %q, want a lost connection", err, got)
		}
	}
}

func TestExplain_RejectedSetting(t *testing.T) {
	a, err := Parse("postgres://h/d?log_statement=all&work_mem=1MB")
	if err != nil {
		t.Fatal(err)
	}
	for message, want := range map[string]string{
		`permission denied to set parameter "log_statement"`: "so remove log_statement from the address",
		`permission denied for schema public`:                "CREATE on the schema",
	} {
		got := a.Explain(&pgconn.PgError{Code: "42501", Message: message}).Error()
		if !strings.HasSuffix(got, want) || strings.Contains(got, "grant") == strings.Contains(got, "remove") {
			t.Errorf("got %q, want only the advice %q", got, want)
		}
	}
}
