package provider

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// ErrInProgress means that another request with the same idempotency key or intent is still running.
var ErrInProgress = errors.New("a payment with this idempotency key or intent is in progress")

// Client calls a provider. It never repeats a request that may have arrived, and is safe for
// concurrent use.
type Client struct {
	url       string
	transport *http.Transport
}

// NewClient returns a client for the provider at host:port. It connects on first use.
func NewClient(addr string) *Client {
	return &Client{url: "http://" + addr, transport: &http.Transport{Protocols: protocols(), MaxConnsPerHost: 1}}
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
	target := fmt.Sprintf("/payments?order=%d&latency=%dns", r.Order, r.Latency)
	if _, err := c.call(ctx, http.MethodPost, target, r.IdempotencyKey); err != nil {
		return fmt.Errorf("paying order %d: %w", r.Order, err)
	}
	return nil
}

// CreateIntent returns the ID of a new payment intent for an order, or of the one that has the same idempotency key.
func (c *Client) CreateIntent(ctx context.Context, order int64, key string) (id string, err error) {
	var reply intentReply
	body, err := c.call(ctx, http.MethodPost, fmt.Sprintf("/intents?order=%d", order), key)
	if err == nil {
		err = json.Unmarshal(body, &reply)
	}
	if err != nil {
		return "", fmt.Errorf("creating an intent for order %d: %w", order, err)
	}
	return reply.ID, nil
}

// Confirm is like Pay for the order of an intent. It charges the customer only the first time, and the provider refuses
// every later call. So the intent's status decides, for which Confirm asks if no reply has told it. It returns nil only
// if that is "succeeded".
func (c *Client) Confirm(ctx context.Context, intent string, latency time.Duration) error {
	target := "/intents/" + intent
	status, err := c.status(ctx, http.MethodPost, fmt.Sprintf("%s/confirm?latency=%dns", target, latency))
	if status == "" && ctx.Err() == nil {
		status, _ = c.status(ctx, http.MethodGet, target) // the first error says more
	}
	switch {
	case status == succeeded:
		return nil
	case status == processing:
		err = ErrInProgress
	case err == nil:
		err = fmt.Errorf("its status is %q", status)
	}
	return fmt.Errorf("confirming intent %s: %w", intent, err)
}

// status makes a call, and returns the status of the intent in its reply, which a refusal may have too.
func (c *Client) status(ctx context.Context, method, target string) (string, error) {
	var reply intentReply
	body, err := c.call(ctx, method, target, "")
	err = cmp.Or(err, json.Unmarshal(body, &reply))
	return reply.Status, err
}

func (c *Client) payments(ctx context.Context, first, n int64) (counts map[int64]int64, err error) {
	body, err := c.call(ctx, http.MethodGet, fmt.Sprintf("/payments?first=%d&n=%d", first, n), "")
	if err != nil {
		return nil, fmt.Errorf("reading the payment provider's log: %w", err)
	}
	return counts, json.Unmarshal(body, &counts)
}

// call returns the body of the reply, even with the error for its status.
func (c *Client) call(ctx context.Context, method, target, key string) (body []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+target, nil)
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
	body, err = io.ReadAll(response.Body)
	switch response.StatusCode {
	case http.StatusOK:
		return body, err
	case http.StatusConflict:
		return body, ErrInProgress
	}
	return body, fmt.Errorf("the provider answered %s", response.Status)
}

// Close closes the connection.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Kind returns a stable label under which to count an error of a Client.
func Kind(err error) string {
	switch {
	case errors.Is(err, ErrInProgress):
		return "provider-in-progress"
	case errors.Is(err, context.DeadlineExceeded):
		return "provider-timeout"
	}
	return "provider-error"
}
