package redis

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// redlockDialTimeout limits the wait for an independent server that is down, because
// every session has to wait for it.
const redlockDialTimeout = time.Second

// Quorum has clients of independent servers. An action succeeds if it
// succeeds on a majority of them.
type Quorum []*Client

// OpenWarm opens a client of one Redis, loads the lockers' scripts, and opens
// all connections, so that none of this is measured.
func OpenWarm(ctx context.Context, config Config) (*Client, error) {
	client, err := New(config)
	if err != nil {
		return nil, err
	}
	if err := prepare(ctx, client); err != nil {
		return nil, errors.Join(err, client.Close())
	}
	return client, nil
}

// OpenQuorum is OpenWarm for independent servers. A minority may be down.
// All use the same config, except for their addresses.
func OpenQuorum(ctx context.Context, config Config, addrs []string) (m Quorum, err error) {
	config.Sentinels, config.MasterName, config.DialTimeout = nil, "", redlockDialTimeout
	for _, addr := range addrs {
		config.Primary = addr
		client, err := New(config)
		if err != nil {
			return nil, errors.Join(err, m.Close())
		}
		m = append(m, client)
	}
	if err := m.Do(ctx, prepare); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

func prepare(ctx context.Context, client *Client) error {
	if err := client.Ping(ctx); err != nil {
		return err
	}
	if err := client.LoadScripts(ctx); err != nil {
		return err
	}
	return client.Fill(ctx)
}

// Do calls a function for every server. It is enough if a majority answers,
// because Redlock works without the rest.
func (m Quorum) Do(ctx context.Context, do func(context.Context, *Client) error) error {
	answered := 0
	var lastErr error
	for _, client := range m {
		err := do(ctx, client)
		switch {
		case err == nil:
			answered++
		case ctx.Err() != nil || !unreachable(err):
			return err
		default:
			lastErr = err
		}
	}
	if lastErr != nil && 2*answered <= len(m) {
		return fmt.Errorf("only %d of %d independent Redis servers answer, and a majority must: %w", answered, len(m), lastErr)
	}
	return nil
}

// unreachable tells whether a server cannot be reached or does not answer. It is
// false if the server refuses a request.
func unreachable(err error) bool {
	var network net.Error
	return replyCode(err) == "" && (errors.As(err, &network) || errors.Is(err, io.EOF))
}

// Close closes every connection.
func (m Quorum) Close() error {
	var errs []error
	for _, client := range m {
		errs = append(errs, client.Close())
	}
	return errors.Join(errs...)
}
