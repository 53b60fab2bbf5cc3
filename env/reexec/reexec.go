// Package reexec runs parts of this program as separate processes, by executing
// the same binary again. The links and the exact-delay server are such parts,
// because they must not share the driver's CPUs.
//
// A program passes its parts to Main, first thing in main or TestMain. Start
// runs one of them. The two processes exchange JSON values over the child's
// standard input and output: first a configuration, then a message that the
// part is ready, and after that a reply to each request.
//
// A part ends when its input is closed, so it never outlives the process that
// started it.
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

// workerEnv is the environment variable with the name of the part to run.
const workerEnv = "LOCKCOST_PART"

// Worker is a piece of the program that can run as a separate process.
type Worker struct {
	Name string
	// Run does the part's work until ctx ends, which happens when the input is
	// closed.
	Run func(ctx context.Context, c *Child) error
}

// Child is the part's side of the conversation.
type Child struct {
	in     *json.Decoder
	out    *json.Encoder
	cancel context.CancelFunc
}

// Main runs the part that this process was started for, and exits. In an
// ordinary process it does nothing.
func Main(workers ...Worker) {
	name := os.Getenv(workerEnv)
	if name == "" {
		return
	}
	_ = os.Unsetenv(workerEnv) // processes that the part starts are ordinary again
	for _, p := range workers {
		if p.Name == name {
			os.Exit(p.run())
		}
	}
	fmt.Fprintf(os.Stderr, "this program has no part %q\n", name)
	os.Exit(2)
}

func (p Worker) run() int {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	// The process that started us handles these signals, and may still need us.
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	c := &Child{in: json.NewDecoder(os.Stdin), out: json.NewEncoder(os.Stdout), cancel: cancel}
	if err := p.Run(ctx, c); err != nil && ctx.Err() == nil {
		// If the other process does not read any more, stderr is the only way
		// to report the error.
		if c.out.Encode(message{Error: err.Error()}) != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		return 1
	}
	return 0
}

// message is what a child writes: a value or an error.
type message struct {
	Value json.RawMessage `json:"value,omitempty"`
	Error string          `json:"error,omitempty"`
}

// Config reads the configuration that was passed to Start.
func (c *Child) Config(v any) error {
	if err := c.in.Decode(v); err != nil {
		return fmt.Errorf("reading the configuration: %w", err)
	}
	return nil
}

// Ready tells the other process that the part is ready, and sends it v.
func (c *Child) Ready(v any) error { return c.send(v, nil) }

// Serve calls answer for each request, one at a time, until the input is
// closed. Then it ends the part's context. The caller receives the errors of
// answer.
func (c *Child) Serve(handle func(request json.RawMessage) (any, error)) error {
	for {
		var request json.RawMessage
		err := c.in.Decode(&request)
		if errors.Is(err, io.EOF) {
			c.cancel()
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading a request: %w", err)
		}
		if err := c.send(handle(request)); err != nil {
			return err
		}
	}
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
