// Package image_test tests the script that builds the local image, and the stack of
// env/compose.yaml with that image.
package image_test

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"

	"github.com/redis/go-redis/v9"
)

const (
	masterName = "mymaster"
	timeout    = 2 * time.Minute
)

// The stack of env/compose.yaml starts, survives a crash of its primary and leaves
// nothing, on the host's network and on its own.
func TestCompose(t *testing.T) {
	for name, settings := range map[string][]string{
		"host":    {"LOCKCOST_NETWORK_MODE=host"},
		"network": {"LOCKCOST_NETWORK_MODE=service:network", "COMPOSE_PROFILES=network"},
	} {
		t.Run(name, func(t *testing.T) {
			envtest.Weekly(t, "network")
			p := newProject(t, settings)
			p.compose(t, "up", "-d")
			p.awaitSentinels(t)
			p.awaitLedger(t)
			primary, replica := p.redis(t, p.primary), p.redis(t, p.replica)
			awaitReplication(t, primary, "before")

			docker(t, "kill", p.container(t, "primary"))
			envtest.Eventually(t, "the replica is promoted", func() error { return hasRole(t.Context(), replica, "master") })
			docker(t, "start", p.container(t, "primary"))
			envtest.Eventually(t, "the old primary follows", func() error { return hasRole(t.Context(), primary, "slave") })
			awaitReplication(t, replica, "after")
			if got := primary.Get(t.Context(), "before").Val(); got != "1" {
				t.Errorf("key written before the failover: got %q, want 1", got)
			}

			docker(t, "restart", p.container(t, "ledger"))
			p.awaitLedger(t)
		})
	}
}

// awaitSentinels waits until each Sentinel knows the replica and the other two Sentinels,
// and considers all of them up.
func (p *project) awaitSentinels(t *testing.T) {
	t.Helper()
	for _, port := range p.sentinels {
		c := redis.NewSentinelClient(&redis.Options{Addr: loopback(port)})
		t.Cleanup(func() { _ = c.Close() })
		envtest.Eventually(t, "Sentinels agree", func() error {
			m, err := c.Master(t.Context(), masterName).Result()
			return cmp.Or(err, env.CheckFields(m, map[string]string{
				"flags": "master", "num-slaves": "1", "num-other-sentinels": "2", "quorum": "2",
				"ip": "127.0.0.1", "port": strconv.Itoa(p.primary),
			}), c.CkQuorum(t.Context(), masterName).Err())
		})
	}
}

// awaitLedger waits until the ledger lets lockcost create a table.
func (p *project) awaitLedger(t *testing.T) {
	t.Helper()
	dsn := "mysql://lockcost:lockcost@" + loopback(p.ledger) + "/lockcost?readTimeout=10s"
	envtest.Eventually(t, "ledger login", func() error { return env.ExecLedger(t.Context(), dsn) })
	if err := env.ExecLedger(t.Context(), dsn, "CREATE TABLE probe (id INT PRIMARY KEY)", "DROP TABLE probe"); err != nil {
		t.Error(err)
	}
}

func (p *project) redis(t *testing.T, port int) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: loopback(port), MaxRetries: -1, DialTimeout: time.Second})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// awaitReplication writes a key until a replica acknowledges it.
func awaitReplication(t *testing.T, c *redis.Client, key string) {
	t.Helper()
	envtest.Eventually(t, "WAIT 1 counts the replica", func() error {
		conn := c.Conn()
		defer conn.Close()
		if err := conn.Set(t.Context(), key, 1, 0).Err(); err != nil {
			return err
		}
		n, err := conn.Wait(t.Context(), 1, time.Second).Result()
		if err == nil && n != 1 {
			err = fmt.Errorf("WAIT = %d, want 1", n)
		}
		return err
	})
}

// hasRole checks a server's role. A replica must also be connected to its primary.
func hasRole(ctx context.Context, c *redis.Client, role string) error {
	want := map[string]string{"role": role}
	if role == "slave" {
		want["master_link_status"] = "up"
	}
	info, err := env.ReadInfo(ctx, c, "replication")
	return cmp.Or(err, env.CheckFields(info, want))
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
