package env

import (
	"net"
	"regexp"
	"strings"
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
	online := 0
	for name, value := range info {
		if replicaField.MatchString(name) && strings.Contains(","+value+",", ",state=online,") {
			online++
		}
	}
	return online
}
