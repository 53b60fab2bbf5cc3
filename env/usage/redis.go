package usage

import (
	"context"
	"strconv"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

// redisReader is a Redis or a Sentinel.
type redisReader struct {
	client     *redis.Client
	storesData bool // it stores data
}

func newRedis(o *redis.Options, storesData bool) redisReader {
	return redisReader{redis.NewClient(o), storesData}
}

func (s redisReader) close() error { return s.client.Close() }

// read asks for INFO. INFO's numbers do not include its own command and reply
// yet, so we add both. Then they cancel out between two readings.
func (s redisReader) read(ctx context.Context) (env.Reading, error) {
	text, err := s.client.Info(ctx).Result()
	if err != nil {
		return env.Reading{}, err
	}
	info := env.ParseInfo(text)
	r := env.NewReading()
	r.Parse(env.BytesIn, info["total_net_input_bytes"])
	r.Parse(env.BytesOut, info["total_net_output_bytes"])
	r.Parse(env.Commands, info["total_commands_processed"])
	if _, known := r.Values[env.BytesOut]; known {
		const frame = 9 // $, a length of four digits, and two line ends
		r.Values[env.BytesOut] += float64(len(text) + frame)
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
	return r, nil
}

// readReplication separates the replicas' bytes from the clients'. Redis reports
// them since 7.0 and includes them in its totals, so we subtract them.
func readReplication(r env.Reading, info map[string]string) {
	for counter, field := range map[env.Counter]string{env.BytesIn: "total_net_repl_input_bytes", env.BytesOut: "total_net_repl_output_bytes"} {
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

// readFsyncs counts the syncs of a Redis without an append-only file: none. With
// one, Redis does not count them.
func readFsyncs(r env.Reading, info map[string]string) {
	if info["aof_enabled"] != "0" {
		r.Unknown[env.Fsyncs] = "Redis does not count those of its append-only file"
		return
	}
	r.Values[env.Fsyncs] = 0
	r.Parse(rdbSaves, info["rdb_saves"])
	delete(r.Unknown, rdbSaves) // Redis before 7.0 does not report it
	if info["rdb_bgsave_in_progress"] != "0" {
		r.Values[rdbSaves] += 0.5 // differs from the numbers before and after the snapshot
	}
}
