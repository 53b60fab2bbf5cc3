package proxy

import (
	"net/http"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
)

// Provider returns a handler that makes a step of each call to the gateway. It asks fault what goes wrong with the call
// when that is about to take effect.
func Provider(gateway *provider.Gateway, i Interceptor, fault func(trace.Step) provider.Fault) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, raw *http.Request) {
		r, err := provider.ReadRequest(raw) // now, because the client may give up while the step is held
		if err != nil || !i.Accept(trace.Provider) {
			panic(http.ErrAbortHandler)
		}
		if err := r.RefuseLiveKey(); err != nil {
			i.Fail(err)
			panic(http.ErrAbortHandler)
		}
		step := trace.Step{
			Server: trace.Provider, Kind: trace.Read, Operation: r.Method, Key: r.Target(),
			Values: []string{r.Target()}, Text: oneLine(r.Method + " " + r.Target()),
		}
		if r.Writes() {
			step.Kind = trace.Write
		}
		exchange := i.Intercept(step)
		if exchange == nil {
			panic(http.ErrAbortHandler)
		}
		reply := gateway.Serve(r, fault(step))
		exchange.Executed(trace.Reply{Call: reply.Call, Empty: !reply.Changed})
		if !exchange.Deliver() {
			panic(http.ErrAbortHandler)
		}
		reply.Send(w)
	})
}
