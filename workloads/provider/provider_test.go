package provider

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"lockcost/env/envtest"
	"lockcost/env/reexec"
)

func TestMain(m *testing.M) {
	reexec.Main(Worker())
	os.Exit(m.Run())
}

func start(t *testing.T, o Options) (*Process, *Client) {
	t.Helper()
	p, err := Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	c := NewClient(p.Addr)
	t.Cleanup(func() {
		c.Close()
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p, c
}

func mustPay(t *testing.T, c *Client, requests ...Request) {
	t.Helper()
	for _, r := range requests {
		if err := c.Pay(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
}

func checkLog(t *testing.T, p *Process, want map[int64]int64) {
	t.Helper()
	if got, err := p.Payments(t.Context(), 1, 2); err != nil || !maps.Equal(got, want) {
		t.Errorf("payments = %v, %v; want %v", got, err, want)
	}
}

func TestPay_Repeat(t *testing.T) {
	p, c := start(t, Options{})
	plain, keyed := Request{Order: 1}, Request{Order: 2, IdempotencyKey: "k"}
	mustPay(t, c, plain, plain, keyed, keyed, Request{Order: 0}, Request{Order: 3})
	checkLog(t, p, map[int64]int64{1: 2, 2: 1})
}

// The payment goes on after its client has given up.
func TestPay_RepeatWhileInProgress(t *testing.T) {
	p, c := start(t, Options{})
	r := Request{Order: 1, IdempotencyKey: "k", Latency: time.Hour}
	ctx, cancel := context.WithCancel(t.Context())
	var g errgroup.Group
	g.Go(func() error { return c.Pay(ctx, r) })
	envtest.Eventually(t, "the payment arrives", func() error {
		if got, _ := p.Payments(t.Context(), 1, 1); got[1] == 0 {
			return errors.New("the log is empty")
		}
		return nil
	})
	cancel()
	if err := g.Wait(); !errors.Is(err, context.Canceled) {
		t.Errorf("first request: got %v, want it canceled", err)
	}
	if err := c.Pay(t.Context(), r); !errors.Is(err, ErrInProgress) {
		t.Errorf("repeat: got %v, want ErrInProgress", err)
	}
	checkLog(t, p, map[int64]int64{1: 1})
}

func TestPay_KeyOfAnotherOrder(t *testing.T) {
	p, c := start(t, Options{})
	mustPay(t, c, Request{Order: 1, IdempotencyKey: "k"})
	err := c.Pay(t.Context(), Request{Order: 2, IdempotencyKey: "k"})
	if err == nil || !strings.Contains(err.Error(), "422") {
		t.Errorf("got %v, want status 422", err)
	}
	checkLog(t, p, map[int64]int64{1: 1})
}

func TestPay_KeyExpires(t *testing.T) {
	const ttl = 10 * time.Millisecond
	p, c := start(t, Options{KeyTTL: ttl})
	r := Request{Order: 1, IdempotencyKey: "k", Latency: ttl}
	mustPay(t, c, r, r)
	checkLog(t, p, map[int64]int64{1: 2})
}

func TestPay_ManyInProgress(t *testing.T) {
	const payments = 2000 // HTTP/2's usual limit is 250 streams
	_, c := start(t, Options{})
	ctx, cancel := context.WithTimeout(t.Context(), envtest.Timeout)
	defer cancel()
	var g errgroup.Group
	for order := range int64(payments) {
		g.Go(func() error { return c.Pay(ctx, Request{Order: order, Latency: time.Hour}) })
	}
	envtest.Eventually(t, "all payments are in progress", func() error {
		if counts, err := c.payments(ctx, 0, payments); len(counts) != payments {
			return fmt.Errorf("%d have arrived (%v)", len(counts), err)
		}
		return nil
	})
	cancel()
	if err := g.Wait(); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the payments to last until they are canceled", err)
	}
}
