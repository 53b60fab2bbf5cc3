package external

import (
	"net/url"
	"strings"
	"testing"

	"lockcost/env"
)

func TestParse_DefaultPorts(t *testing.T) {
	for _, input := range []string{"host", "host:", "redis://host", "redis://:secret@host"} {
		for want, format := range map[string]addressFormat{"host:6379": redisFormat, "host:26379": sentinelFormat} {
			if e, err := format.parse(input); err != nil || e.addr != want {
				t.Errorf("parse(%q) = %q, %v; want %q", input, e.addr, err, want)
			}
		}
	}
}

// An accepted address can be dialed, and its host:port parses to itself.
func FuzzParseAddress(f *testing.F) {
	for _, seed := range []string{
		"host", "host:", "host:6380", "[::1]:6379", "[::1]", "rediss://u:p%40@host/3", "redis://host/-1",
		"host:port", "host:65536", "[]", "a]b", "redis://:a/b@host", "unix:///tmp/redis.sock",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		e, err := redisFormat.parse(s)
		if err != nil {
			return
		}
		if env.IsSocket(e.addr) {
			return
		}
		if !isHostPort(e.addr) || e.db < 0 {
			t.Fatalf("parse(%q) = %+v, want host:port and a database", s, e)
		}
		if again, err := redisFormat.parse(e.addr); err != nil || again.addr != e.addr {
			t.Errorf("parse(%q) = %q, %v; want it unchanged", e.addr, again.addr, err)
		}
	})
}

// An encoded password survives parsing. Even a raw one never reaches an error or an address.
func FuzzParsePassword(f *testing.F) {
	for _, seed := range []string{"", "@", "/", "?", "#", "%", ":", " ", "@host:1/"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		const marker = "hunter2"
		password := marker + s + marker
		encoded := "redis://" + url.UserPassword("user", password).String() + "@host"
		if e, err := redisFormat.parse(encoded); err != nil || e.password != password {
			t.Errorf("parse(%q) = %+v, %v; want password %q", encoded, e, err, password)
		}
		for _, raw := range []string{"redis://user:" + password + "@host", "user:" + password + "@host",
			"unix://user:" + password + "@/path"} {
			e, err := redisFormat.parse(raw)
			if strings.Contains(e.addr, marker) || err != nil && strings.Contains(err.Error(), marker) {
				t.Errorf("parse(%q) leaks the password: %q, %v", raw, e.addr, err)
			}
		}
	})
}
