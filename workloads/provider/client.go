package provider

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// ErrInProgress means that another request with the same idempotency key is still running.
var ErrInProgress = errors.New("a payment with this idempotency key is in progress")

// Client calls a provider. It never repeats a request that may have arrived, and is safe for
// concurrent use.
type Client struct {
	url       string
	transport *http.Transport
}

// NewClient returns a client for the provider at host:port. It connects on first use.
func NewClient(addr string) *Client {
	return &Client{"http://" + addr + "/payments", &http.Transport{Protocols: protocols(), MaxConnsPerHost: 1}}
}

// protocols selects HTTP/2 without TLS. With HTTP/1.1, each of thousands of payments in
// progress would need a connection.
func protocols() *http.Protocols {
	var p http.Protocols
	p.SetUnencryptedHTTP2(true)
	return &p
}

// Request asks for the payment of an order.
type Request struct {
	Order          int64
	IdempotencyKey string        // "" for none
	Latency        time.Duration // how long the provider takes
}

// Pay charges the customer. After an error, the customer may have been charged all the same.
func (c *Client) Pay(ctx context.Context, r Request) error {
	query := fmt.Sprintf("?order=%d&latency=%dns", r.Order, r.Latency)
	if _, err := c.call(ctx, http.MethodPost, query, r.IdempotencyKey); err != nil {
		return fmt.Errorf("paying order %d: %w", r.Order, err)
	}
	return nil
}

func (c *Client) payments(ctx context.Context, first, n int64) (counts map[int64]int64, err error) {
	body, err := c.call(ctx, http.MethodGet, fmt.Sprintf("?first=%d&n=%d", first, n), "")
	if err != nil {
		return nil, fmt.Errorf("reading the payment provider's log: %w", err)
	}
	return counts, json.Unmarshal(body, &counts)
}

func (c *Client) call(ctx context.Context, method, query, key string) (body []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+query, nil)
	if err != nil {
		return nil, err
	}
	if key != "" {
		request.Header.Set(keyHeader, key)
	}
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return io.ReadAll(response.Body)
	case http.StatusConflict:
		return nil, ErrInProgress
	}
	return nil, fmt.Errorf("the provider answered %s", response.Status)
}

// Close closes the connection.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Kind returns a stable label under which to count an error of Pay.
func Kind(err error) string {
	switch {
	case errors.Is(err, ErrInProgress):
		return "provider-in-progress"
	case errors.Is(err, context.DeadlineExceeded):
		return "provider-timeout"
	}
	return "provider-error"
}
