package process

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"lockcost/env"
)

// programs has the paths of the servers' programs; "" for those not needed.
type programs struct {
	redis, ledger string
	services      map[*env.Service]string
}

// redisVariable names the program to run instead of redis-server.
const redisVariable = "LOCKCOST_REDIS_SERVER"

// findPrograms looks for the programs that spec needs. If redis is not "", it replaces
// redis-server. The error is an *env.MissingError if a program is not
// installed.
func findPrograms(spec env.Spec, redis string) (p programs, err error) {
	if !spec.NoRedis || spec.RedlockNodes > 0 {
		if p.redis, err = findRedis(redis); err != nil {
			return p, err
		}
	}
	switch {
	case !spec.Ledger:
	case spec.LedgerService != nil:
		p.ledger, err = spec.LedgerService.Program()
	default:
		p.ledger, err = env.FindProgram("mariadbd", "mariadb-server-core")
	}
	if err != nil {
		return p, err
	}
	p.services = map[*env.Service]string{}
	for _, service := range spec.Services.Enabled() {
		if p.services[service], err = service.Program(); err != nil {
			return p, err
		}
	}
	return p, nil
}

// findRedis returns the program to run as redis-server.
func findRedis(override string) (string, error) {
	override = cmp.Or(override, os.Getenv(redisVariable))
	if override == "" {
		return env.FindProgram("redis-server", "redis-server")
	}
	path, err := exec.LookPath(override)
	if err != nil {
		return "", fmt.Errorf("--redis-server or $%s: %w", redisVariable, err)
	}
	return filepath.Abs(path)
}
