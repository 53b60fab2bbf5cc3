package proxy

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"lockcost/bench/safety/check/internal/trace"
	"lockcost/workloads/provider"
)

// Provider returns a handler that makes a step of each call to the gateway. The gateway declines a new payment if
// declines returns true.
func Provider(gateway *provider.Gateway, i Interceptor, declines func() bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body) // now, because the client may give up while the step is held
		if err != nil || !i.Accept(trace.Provider) {
			panic(http.ErrAbortHandler)
		}
		step := trace.Step{
			Server: trace.Provider, Kind: trace.Write, Operation: r.Method, Key: r.URL.Path,
			Text: oneLine(r.Method + " " + r.URL.Path),
		}
		if r.Method == http.MethodGet {
			step.Kind = trace.Read
		}
		exchange := i.Intercept(step)
		if exchange == nil {
			panic(http.ErrAbortHandler)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		c := &controller{exchange: exchange, declines: declines}
		defer func() {
			if !c.replied { // the gateway could not read the call, or the user's stub did not answer it
				exchange.Executed(trace.Reply{Error: "the provider has failed"})
				exchange.Deliver()
			}
		}()
		gateway.Handler(c).ServeHTTP(w, r)
	})
}

// controller is the provider.Controller for one call.
type controller struct {
	exchange Exchange
	declines func() bool
	replied  bool
}

func (c *controller) Declines() bool { return c.declines() }

func (c *controller) Reply(_ context.Context, call provider.Call) bool {
	c.replied = true
	c.exchange.Executed(trace.Reply{Call: call, Empty: call.Outcome != "" && call.Outcome != provider.Charged})
	return c.exchange.Deliver()
}
