package redis

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// redlockDialTimeout is short because every session waits this long for a node that is
// down.
const redlockDialTimeout = time.Second

// Quorum holds one client per Redlock node. Its operations need a majority to succeed.
type Quorum []*Client

// NewQuorum creates a client for each Redlock node in addrs, without contacting them.
func NewQuorum(config Config, addrs []string) (m Quorum, err error) {
	config.Sentinels, config.Cluster = nil, nil
	config.dialTimeout = redlockDialTimeout
	for _, addr := range addrs {
		config.Primary = addr
		client, err := New(config)
		if err != nil {
			return nil, errors.Join(err, m.Close())
		}
		m = append(m, client)
	}
	return m, nil
}

// Do calls do for every node. It tolerates an unreachable minority, as Redlock does.
func (m Quorum) Do(ctx context.Context, do func(*Client) error) error {
	answered := 0
	var lastErr error
	for _, client := range m {
		err := do(client)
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
		return fmt.Errorf("no quorum: only %d of %d Redlock nodes are reachable: %w", answered, len(m), lastErr)
	}
	return nil
}

// unreachable reports whether err is a network error rather than an error reply.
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
