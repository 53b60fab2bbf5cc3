package usage

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

// redisReader reads the counters of a Redis server or a Sentinel.
type redisReader struct {
	client     *redis.Client
	noInfo     bool
	storesData bool // false for a Sentinel
}

// read parses INFO. Its counters do not include the INFO command and reply themselves, so
// both are added here.
func (s redisReader) read(ctx context.Context) (env.Reading, error) {
	if s.noInfo {
		return env.Reading{}, errors.New("INFO is unavailable")
	}
	text, err := s.client.Info(ctx, "all").Result()
	if err != nil {
		return env.Reading{}, err
	}
	info := env.ParseInfo(text)
	r := env.NewReading()
	r.Parse(env.BytesIn, info["total_net_input_bytes"])
	r.Parse(env.BytesOut, info["total_net_output_bytes"])
	r.Parse(env.Commands, info["total_commands_processed"])
	if _, known := r.Values[env.BytesOut]; known {
		r.Values[env.BytesOut] += float64(len(fmt.Sprintf("$%d\r\n%s\r\n", len(text), text)))
		r.Values[env.Commands]++
	}
	system, errS := strconv.ParseFloat(info["used_cpu_sys"], 64)
	user, errU := strconv.ParseFloat(info["used_cpu_user"], 64)
	if errS == nil && errU == nil {
		r.Values[env.CPU] = (system + user) * 1e9
	} else {
		r.Unknown[env.CPU] = env.NoCPU
	}
	if !s.storesData {
		return r, nil
	}
	readReplication(r, info)
	readFsyncs(r, info)
	if strings.Contains(text, "# Commandstats") { // it omits commands that were never called
		r.Values[env.Waits] = calls(info["cmdstat_wait"]) + calls(info["cmdstat_waitaof"])
	}
	return r, nil
}

// calls returns the number of calls in a line of INFO commandstats, or 0 for an empty one.
func calls(stat string) (n float64) {
	_, _ = fmt.Sscanf(stat, "calls=%f", &n)
	return n
}

// readReplication separates replication traffic from client traffic. Since 7.0, Redis
// reports it separately but also includes it in the totals.
func readReplication(r env.Reading, info map[string]string) {
	for counter, field := range map[env.Counter]string{env.BytesIn: "total_net_repl_input_bytes",
		env.BytesOut: "total_net_repl_output_bytes"} {
		v, err := strconv.ParseFloat(info[field], 64)
		if _, known := r.Values[counter]; known && err == nil {
			r.Values[counter] -= v
		}
	}
	field := "total_net_repl_output_bytes"
	if info["role"] == "slave" {
		field = "total_net_repl_input_bytes"
	}
	r.Parse(env.Replication, info[field])
}

// readFsyncs reports zero fsyncs if AOF is off. Redis has no counter for AOF fsyncs.
func readFsyncs(r env.Reading, info map[string]string) {
	if info["aof_enabled"] != "0" {
		r.Unknown[env.Fsyncs] = "Redis does not count AOF fsyncs"
		return
	}
	r.Values[env.Fsyncs] = 0
	r.Parse(rdbSaves, info["rdb_saves"])
	delete(r.Unknown, rdbSaves) // Redis before 7.0 does not report it
	if info["rdb_bgsave_in_progress"] != "0" {
		r.Values[rdbSaves] += 0.5 // differs from the numbers before and after the snapshot
	}
}
