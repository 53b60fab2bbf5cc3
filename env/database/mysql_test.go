package database

import (
	"context"
	"net"
	"testing"
	"time"

	"lockcost/env/connlimit"
)

// To a client, a stopped server is a socket on which nobody accepts.
func TestMySQL_AbandonsFewLogins(t *testing.T) {
	stopped, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer stopped.Close()
	addr, limiter := stopped.Addr().String(), connlimit.New(300)
	defer SetLimiter(addr, limiter)()
	address, err := Parse("mysql://user@" + addr + "/db")
	if err != nil {
		t.Fatal(err)
	}
	db, err := address.Open(Options{Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	const maxConnectErrors = 100
	for range maxConnectErrors + 20 {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Millisecond)
		_ = db.PingContext(ctx)
		cancel()
	}
	if n := limiter.Lingering(); n == 0 || n >= maxConnectErrors {
		t.Errorf("%d logins were abandoned, want some, and fewer than the %d that get a host banned", n, maxConnectErrors)
	}
}
