package redis

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/process/processtest"
)

func TestDialMapped_PreservesRemoteAddr(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	const announced, unknown = "192.0.2.1:6379", "127.0.0.1:1"
	dial := dialMapped((&net.Dialer{}).DialContext, map[string]string{announced: listener.Addr().String()})
	conn, err := dial(t.Context(), "tcp", announced)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if at := conn.RemoteAddr().String(); at != announced {
		t.Errorf("RemoteAddr() = %s, want %s", at, announced)
	}
	if _, ok := conn.(syscall.Conn); !ok {
		t.Errorf("%T does not implement syscall.Conn", conn)
	}
	if conn, err := dial(t.Context(), "tcp", unknown); err == nil {
		conn.Close()
		t.Errorf("%s was reached", unknown)
	}
}

func TestDeferDialErrors_AbandonedDialFailsNoLaterCommand(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	abandoned := make(chan struct{})
	var dials atomic.Int64
	options := clientOptions(Config{Redis: env.Redis{Primary: processtest.Redis(t)}, PoolSize: 1})
	options.Dialer = deferDialErrors(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if dials.Add(1) > 1 {
			return new(net.Dialer).DialContext(ctx, network, addr)
		}
		cancel()
		<-abandoned
		return nil, syscall.ETIMEDOUT
	})
	client := redis.NewUniversalClient(options)
	defer client.Close()
	_ = client.Ping(ctx)
	close(abandoned)
	if err := client.Ping(t.Context()).Err(); err != nil {
		t.Errorf("got %v from a healthy server", err)
	}
}
