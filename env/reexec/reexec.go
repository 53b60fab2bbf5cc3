// Package reexec runs worker processes by re-executing this binary. The proxy and the
// fixed-delay server are workers because they must not share the driver's CPUs.
//
// A program passes its workers to Main, first thing in main or TestMain. Parent and worker
// exchange JSON over the worker's stdin and stdout: a configuration, a ready message, then
// one reply per request.
//
// A worker exits when its stdin is closed, so it never outlives its parent.
package reexec

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
)

// workerEnv names the worker to run.
const workerEnv = "LOCKCOST_WORKER"

// Worker is an entry point that runs in its own process.
type Worker struct {
	name string
	run  func(ctx context.Context, c *Child) error
}

// NewWorker returns a worker whose main function is run. config is what the parent passed to
// Start. ctx is canceled when stdin is closed.
func NewWorker[C any](name string, run func(ctx context.Context, config C, c *Child) error) Worker {
	return Worker{name, func(ctx context.Context, c *Child) error {
		var config C
		if err := c.in.Decode(&config); err != nil {
			return fmt.Errorf("reading the configuration: %w", err)
		}
		return run(ctx, config, c)
	}}
}

// Child is the worker's connection to its parent.
type Child struct {
	in     *json.Decoder
	out    *json.Encoder
	cancel context.CancelFunc
}

// Main runs the requested worker and exits. It returns at once if this process is not a
// worker.
func Main(workers ...Worker) {
	name := os.Getenv(workerEnv)
	if name == "" {
		return
	}
	_ = os.Unsetenv(workerEnv) // the worker's own children are not workers
	for _, w := range workers {
		if w.name == name {
			os.Exit(w.main())
		}
	}
	fmt.Fprintf(os.Stderr, "unknown worker %q\n", name)
	os.Exit(2)
}

func (w Worker) main() int {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	// The parent handles these signals and may need the worker while it shuts down.
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	c := &Child{in: json.NewDecoder(os.Stdin), out: json.NewEncoder(os.Stdout), cancel: cancel}
	if err := w.run(ctx, c); err != nil && ctx.Err() == nil {
		// Fall back to stderr if the parent has stopped reading.
		if c.out.Encode(message{Error: err.Error()}) != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		return 1
	}
	return 0
}

// message is what a worker writes to its parent: a value or an error.
type message struct {
	Value json.RawMessage `json:"value,omitempty"`
	Error string          `json:"error,omitempty"`
}

// Serve sends ready to the parent, which lets Start return. It then handles requests
// sequentially until stdin is closed, and cancels the worker's context. Errors from handle are
// returned by the parent's Call.
func Serve[R any](c *Child, ready any, handle func(request R) (any, error)) error {
	err := c.send(ready, nil)
	for err == nil {
		var request R
		if err := c.in.Decode(&request); errors.Is(err, io.EOF) {
			c.cancel()
			return nil
		} else if err != nil {
			return fmt.Errorf("reading a request: %w", err)
		}
		err = c.send(handle(request))
	}
	return err
}

func (c *Child) send(v any, failure error) error {
	if failure != nil {
		return c.out.Encode(message{Error: failure.Error()})
	}
	raw, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return c.out.Encode(message{Value: raw})
}
