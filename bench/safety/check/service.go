package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/bench/safety/internal/shell"
	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/database"
	servers "lockcost/env/process"
	"lockcost/workloads/provider"
)

// service is the user's service, with everything that it talks to.
type service struct {
	plan      Plan
	redis     *replicaSet
	gateway   *provider.Gateway
	instances []*instance
	tag       *child.Tag            // marks the processes of all the user's commands
	current   atomic.Pointer[trial] // the trial that receives all events; never nil
	profile
}

// instance is one copy of the service. It has its own addresses for the provider and the ledger, so
// that lockcost knows who has paid, and can delay one instance alone.
type instance struct {
	name      string // A or B
	service   *service
	variables map[string]string
	provider  *http.Server
	ledger    *relay
	output    shell.Tail
	log       io.WriteCloser // nil without Plan.Logs
	process   *process       // nil until it is started
}

// newService sets up everything that the instances talk to, but does not start them.
func newService(plan Plan, stack *env.Stack) (_ *service, err error) {
	s := &service{plan: plan}
	s.current.Store(newTrial(context.Background(), s, ""))
	if s.gateway, err = provider.NewGateway(plan.Provider); err != nil {
		return nil, err
	}
	if s.redis, err = newReplicaSet(stack, s); err != nil {
		return nil, err
	}
	if s.tag, err = child.NewTag(); err != nil {
		s.redis.close()
		return nil, err
	}
	for _, name := range []string{"A", "B"} {
		in := &instance{name: name, service: s, output: shell.Tail{Size: tailSize}}
		s.instances = append(s.instances, in)
		if err := in.connect(stack); err != nil {
			s.close()
			return nil, err
		}
	}
	return s, nil
}

func (s *service) command(c command)               { s.current.Load().command(c) }
func (s *service) notification(name string, k key) { s.current.Load().notification(name, k) }

// Declines implements provider.Controller.
func (in *instance) Declines() bool { return in.service.current.Load().declines.Load() }

// Reply implements provider.Controller.
func (in *instance) Reply(ctx context.Context, c provider.Call) bool {
	return in.service.current.Load().reply(ctx, in, c)
}

// connect gives the instance its port, and its addresses for the ledger and the provider.
func (in *instance) connect(stack *env.Stack) error {
	s := in.service
	ledger, err := database.Parse(stack.Ledger)
	if err != nil {
		return err
	}
	in.ledger, err = startRelay(ledger.Addr, hooks{
		request: func(data []byte) bool { return s.current.Load().query(in, data) },
		reply:   func() { s.current.Load().result(in) },
	})
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return err
	}
	gateway := s.gateway.Handler(in)
	in.provider = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.current.Load().record(event{kind: contacted, instance: in.name})
		gateway.ServeHTTP(w, r)
	})}
	go func() { _ = in.provider.Serve(listener) }()
	addr, err := servers.FreeAddr()
	if err != nil {
		return err
	}
	in.variables = (&env.Stack{Redis: s.redis.addresses(), Ledger: ledger.WithAddr(in.ledger.addr())}).Variables()
	in.variables["LOCKCOST_PROVIDER"] = "http://" + listener.Addr().String()
	_, in.variables["PORT"], _ = net.SplitHostPort(addr)
	if s.plan.Logs == "" {
		return nil
	}
	if err := os.MkdirAll(s.plan.Logs, 0o777); err != nil {
		return fmt.Errorf("--logs: %w", err)
	}
	log, err := os.Create(filepath.Join(s.plan.Logs, in.name+".log"))
	if err != nil {
		return fmt.Errorf("--logs: %w", err)
	}
	in.log = log
	return nil
}

// environ returns the environment of the instance's commands. The order may be "".
func (in *instance) environ(order string) []string {
	variables := maps.Clone(in.variables)
	variables["ORDER"] = order
	return append(env.WithVariables(os.Environ(), variables), in.service.tag.Variable)
}

func (in *instance) running() bool { return in.process.running() }

func (in *instance) start() (err error) {
	if in.process != nil {
		in.process.kill() // its child processes may still be listening on the port
	}
	var output io.Writer = &in.output
	if in.log != nil {
		output = io.MultiWriter(output, in.log)
	}
	in.process, err = startProcess(in.service.plan.Start, in.service.plan.Dir, in.environ(""), output, output)
	if err != nil {
		in.process = nil
		return fmt.Errorf("--start: %w", err)
	}
	return nil
}

// run runs a command that is expected to finish within Plan.Timeout.
func (in *instance) run(ctx context.Context, flag, command, order string) (stdout string, err error) {
	ctx, cancel := context.WithTimeout(ctx, in.service.plan.Timeout)
	defer cancel()
	return runCommand(ctx, flag, command, in.service.plan.Dir, in.environ(order))
}

// explain adds the instance's output to an error.
func (in *instance) explain(message string, err error) error {
	var parts []string
	if failed, ok := errors.AsType[*OutputError](err); ok && failed.Output != "" {
		parts = append(parts, "The command's output ends with:\n"+indent(failed.Output))
	}
	if output := in.output.String(); output != "" {
		parts = append(parts, "The output of instance "+in.name+" ends with:\n"+indent(output))
	}
	return &OutputError{Message: message, Output: strings.Join(parts, "\n")}
}

func indent(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") }

// setUp runs the user's setup command, if there is one.
func (s *service) setUp(ctx context.Context) error {
	if s.plan.Setup == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.plan.StartTimeout)
	defer cancel()
	_, err := runCommand(ctx, "--setup", s.plan.Setup, s.plan.Dir, s.instances[0].environ(""))
	return err
}

// noPayment is the message for an instance that has accepted a request, but has not paid.
const noPayment = "it answers, but does not call the provider at $LOCKCOST_PROVIDER"

// ensureReady starts the instance if it is not running, and waits until it pays an order. Waiting for
// an open port would prove less, and a worker behind a queue has no port.
func (in *instance) ensureReady(ctx context.Context) error {
	plan := in.service.plan
	start, deadline := time.Now(), time.Now().Add(plan.Timeout)
	if !in.running() {
		deadline = start.Add(plan.StartTimeout)
		if err := in.start(); err != nil {
			return err
		}
	}
	var last error // why the instance was not ready, to report after Ctrl-C
	for {
		err := in.probe(ctx)
		switch {
		case ctx.Err() != nil && last != nil:
			message := fmt.Sprintf("instance %s had not paid an order yet: %v%s", in.name, last, in.service.ignoredCalls())
			return errors.Join(context.Cause(ctx), in.explain(message, last))
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !in.running():
			message := fmt.Sprintf("instance %s has exited (%v)", in.name, in.process.cmd.ProcessState)
			if in.process.cmd.ProcessState.Success() {
				message += ", but --start must keep running in the foreground"
			}
			return in.explain(message, nil)
		case err == nil:
			return nil
		case notFound(err):
			return in.explain(err.Error(), err)
		case time.Now().After(deadline):
			return in.explain(fmt.Sprintf("instance %s has not paid an order after %v: %v%s",
				in.name, time.Since(start).Round(time.Second), err, in.service.ignoredCalls()), err)
		case err.Error() == noPayment && time.Until(deadline) > plan.Timeout:
			deadline = time.Now().Add(plan.Timeout) // the instance is up, so the shorter timeout applies
		}
		last = err
		_ = poll.Sleep(ctx, retryInterval) // after cancellation, the next probe fails at once
	}
}

// ignoredCalls describes the calls to the provider that were not counted as payments, as a clause to append to
// an error message. It returns "" if there were none.
func (s *service) ignoredCalls() string {
	calls := s.gateway.Ignored()
	if len(calls) == 0 {
		return ""
	}
	if slices.ContainsFunc(calls, func(call string) bool { return strings.HasSuffix(call, provider.StubFailed) }) {
		return "; the provider received the payment, but the --stub at " + s.plan.Provider.Stub + " did not answer"
	}
	calls = calls[:min(len(calls), 5)]
	return "; the provider did receive " + strings.Join(calls, ", ") + ": name the call that moves money in --payment-path"
}

// probeWait is how long probe waits for a payment after the service has answered the request.
const probeWait = 5 * time.Second

// probe has the instance pay a new order. The current trial is suspended meanwhile.
func (in *instance) probe(ctx context.Context) error {
	s := in.service
	defer s.current.Store(s.current.Load())
	t, err := s.begin(ctx, in)
	if err != nil {
		return err
	}
	defer t.close()
	request := t.ask(in)
	if err := t.awaitAnswer(ctx, request); err != nil {
		return err
	}
	answer := t.events().ending(request).last().answer
	paid := func(l events) bool { return l.of(called).any() }
	if answer.err == nil && (!s.observed || s.asynchronous) {
		t.wait(ctx, max(probeWait, s.settle()), paid)
	}
	if !paid(t.events()) {
		return cmp.Or[error](answer.err, &OutputError{Message: noPayment, Output: answer.output})
	}
	return t.awaitIdle(ctx)
}

// orderID matches an ID, but not the JSON or HTML that a command prints by mistake.
var orderID = regexp.MustCompile(`^[^\s"{<]+$`)

// begin creates an order, and makes its trial the current one.
func (s *service) begin(ctx context.Context, in *instance) (*trial, error) {
	order, err := in.run(ctx, "--create", s.plan.Create, "")
	if err == nil && (order == "null" || !orderID.MatchString(order)) {
		err = &OutputError{Message: "the command of --create must print only the ID of the new order", Output: order}
	}
	if err != nil {
		return nil, err
	}
	s.redis.sync() // keep the Redis commands of --create out of the new trial
	t := newTrial(ctx, s, order)
	s.current.Store(t)
	return t, nil
}

// charges returns how many charges are recorded for an order, or nil if there is no command for that.
func (s *service) charges(ctx context.Context, order string) (*int, error) {
	if s.plan.Charges == "" {
		return nil, nil
	}
	in := s.instances[0]
	if !in.running() {
		in = s.instances[1]
	}
	text, err := in.run(ctx, "--charges", s.plan.Charges, order)
	if err != nil {
		return nil, err
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return nil, &OutputError{Message: "the command of --charges must print only a number", Output: text}
	}
	return &n, nil
}

// close stops the instances and everything that they talk to.
func (s *service) close() {
	for _, in := range s.instances {
		if in.process != nil {
			in.process.stop()
		}
		if in.provider != nil {
			_ = in.provider.Close()
		}
		if in.ledger != nil {
			in.ledger.close()
		}
		if in.log != nil {
			_ = in.log.Close()
		}
	}
	s.tag.Close()
	s.redis.close()
}
