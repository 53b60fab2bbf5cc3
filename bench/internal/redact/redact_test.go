package redact

import "testing"

func TestAddress(t *testing.T) {
	for address, want := range map[string]string{
		"host:6379":                            "host:6379",
		"rediss://user:secret@host/1":          "rediss://xxxxx@host/1",
		"redis://secret@host":                  "redis://xxxxx@host",
		"user:se@c://ret@tcp(host)/db":         "xxxxx@tcp(host)/db",
		"postgres://host/db?password=secret":   "postgres://host/db?xxxxx",
		"postgres://host/db?password=a@secret": "postgres://xxxxx",
	} {
		if got := Address(address); got != want {
			t.Errorf("Address(%q) = %q, want %q", address, got, want)
		}
	}
}

func TestSecrets_Hide(t *testing.T) {
	for input, want := range map[string]string{
		"redis://:a@h:1,redis://:b@h:2":             "redis://xxxxx@h:2",
		"--paths=app:my secret@tcp(db:3306)/shop":   "--paths=xxxxx@tcp(db:3306)/shop",
		"psql postgres://app:secret@db/shop -c @x":  "psql postgres://xxxxx@db/shop -c @x",
		"host=db password='my secret' dbname=shop":  "host=db password=xxxxx dbname=shop",
		"jdbc:mysql://db/shop?password=secret&a=b":  "jdbc:mysql://db/shop?password=xxxxx&a=b",
		"host=db password = secret":                 "host=db password = xxxxx",
		"Server=db;Password=my secret;":             "Server=db;Password=xxxxx",
		"redis=redis:7.2@sha256:0123":               "",
		"/home/ann@corp/runs":                       "",
		"curl -H 'Accept: x' -d @file http://h:1/a": "",
	} {
		if want == "" {
			want = input
		}
		var s Secrets
		s.Find(input)
		if got := s.Hide(input); got != want {
			t.Errorf("Hide(%q) = %q, want %q", input, got, want)
		}
	}
}

func TestSecrets_PasswordInTheUsersName(t *testing.T) {
	var s Secrets
	s.Find("--ledger=postgres://app%3Amy%40secret@db/shop")
	if got, want := s.Hide(`failed for user "app:my@secret"`), `failed for user "xxxxx"`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Many test servers have such a password.
func TestSecrets_CommonWord(t *testing.T) {
	const address, message = "postgres://postgres:postgres@db/shop", "--ledger-engine: must be mysql or postgres"
	var s Secrets
	s.Find("--ledger=" + address)
	if got := s.HideParts(message, []string{address}); got != message {
		t.Errorf("got %q, want it unchanged", got)
	}
}
