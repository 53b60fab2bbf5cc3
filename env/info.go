package env

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ParseInfo reads the fields of a reply to Redis's INFO.
func ParseInfo(text string) map[string]string {
	m := map[string]string{}
	for line := range strings.Lines(text) {
		if k, v, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			m[k] = v
		}
	}
	return m
}

// ReadInfo returns the fields of the given sections of INFO, or of the default ones.
func ReadInfo(ctx context.Context, c *redis.Client, sections ...string) (map[string]string, error) {
	text, err := c.Info(ctx, sections...).Result()
	return ParseInfo(text), err
}

// ParseSwitch reads a Sentinel's message on the channel +switch-master: the
// name of the primary, and its old and its new address. All are "" for any
// other message.
func ParseSwitch(text string) (name, from, to string) {
	fields := strings.Fields(text) // name, old host, old port, new host, new port
	if len(fields) != 5 {
		return "", "", ""
	}
	return fields[0], net.JoinHostPort(fields[1], fields[2]), net.JoinHostPort(fields[3], fields[4])
}

var replicaField = regexp.MustCompile(`^slave\d+$`)

// OnlineReplicas counts the replicas that WAIT counts, from a primary's INFO. A replica in
// its initial full sync is connected but not online.
func OnlineReplicas(info map[string]string) int {
	online, _ := countReplicas(info)
	return online
}

// SyncAdvice returns advice for an error about too few replicas if a primary's INFO lists one that is not online.
// Otherwise it returns "".
func SyncAdvice(info map[string]string) string {
	if _, others := countReplicas(info); others == 0 {
		return ""
	}
	return "a replica is still synchronizing, so wait for it, or check the primary's log and client-output-buffer-limit"
}

func countReplicas(info map[string]string) (online, others int) {
	for name, value := range info {
		switch {
		case !replicaField.MatchString(name):
		case strings.Contains(","+value+",", ",state=online,"):
			online++
		default:
			others++
		}
	}
	return online, others
}

// CheckFields returns an error unless a reply has all the fields of want.
func CheckFields(got, want map[string]string) error {
	for name, value := range want {
		if got[name] != value {
			return fmt.Errorf("%s is %q, want %q", name, got[name], value)
		}
	}
	return nil
}
