package process

import (
	"path/filepath"
	"slices"

	"lockcost/env"
)

// RedisServers returns the Redis-compatible programs on this machine, for
// Provider.RedisServer. First comes the one that p starts, then those that
// env/unpack.sh has put into the directory servers of lockcost's cache, sorted by
// path. The error is an *env.MissingError if p's program is not installed.
func (p Provider) RedisServers() ([]string, error) {
	installed, err := findRedis(p.RedisServer)
	if err != nil {
		return nil, err
	}
	var unpacked []string
	if cache, ok := env.CacheDir(); ok {
		for _, name := range []string{"redis-server", "valkey-server"} {
			matches, _ := filepath.Glob(filepath.Join(cache, "lockcost", "servers", "*", "bin", name))
			unpacked = append(unpacked, matches...)
		}
	}
	slices.Sort(unpacked)
	// p's own program may be one of them.
	unpacked = slices.DeleteFunc(unpacked, func(program string) bool { return program == installed })
	return append([]string{installed}, unpacked...), nil
}
