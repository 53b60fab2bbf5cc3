package verdict

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/report"
	"lockcost/results/units"
)

// Timeline returns a run in the words of the service's own steps. It leaves out what cannot explain the outcome: steps
// in the background, reads of unrelated tables, and retries that have changed nothing.
func (p *Profile) Timeline(run trace.Run) (lines []report.Line) {
	ev, repeats, previous := p.examine(run), 0, ""
	needless := ev.needless()
	for _, e := range foldQueueTraffic(run.Log.Where(func(e trace.Event) bool { return !needless(e) })) {
		line := report.Line{
			AtNS: int64(e.At), Instance: e.Instance, Server: string(e.Step.Server), Text: ev.describe(e),
		}
		switch last := len(lines) - 1; {
		case line.Text == "":
		case last >= 0 && lines[last].Instance == line.Instance &&
			(line.Text == previous || e.Shape == previous && p.Count(e.Shape) > MaxRepetitions):
			repeats++
			lines[last].Text = repeated(strings.TrimSuffix(lines[last].Text, repeated("", repeats-1)), repeats)
		default:
			lines, repeats, previous = append(lines, line), 1, line.Text
			if p.Count(e.Shape) > MaxRepetitions {
				previous = e.Shape
			}
		}
	}
	return lines
}

// foldQueueTraffic replaces each long series of a queue's commands with one note. A worker may send dozens when it
// reconnects. The step at which the fault has struck is kept.
func foldQueueTraffic(log trace.Log) (folded trace.Log) {
	const longest = 3
	struck := log.Where(func(s trace.Event) bool { return s.Kind == trace.Blocked || s.ReplyLost })
	matters := func(s trace.Event) bool { return s.Owner != trace.Queue || struck.Any() && s.Index == struck[0].Index }
	for len(log) > 0 {
		n := slices.IndexFunc(log, matters)
		if n < 0 {
			n = len(log)
		}
		if n > longest {
			text := fmt.Sprintf("%d other commands go to Redis", n)
			folded = append(folded, trace.Event{Kind: trace.Noted, At: log[0].At, Text: text})
		} else {
			n = max(n, 1)
			folded = append(folded, log[:n]...)
		}
		log = log[n:]
	}
	return folded
}

func repeated(text string, times int) string {
	if times == 1 {
		return text
	}
	return fmt.Sprintf("%s (%d times)", text, times)
}

// needless returns a function that reports whether an event adds nothing to the explanation.
func (e evidence) needless() func(trace.Event) bool {
	unlikely := map[string]bool{}
	for _, s := range e.allSteps() {
		unlikely[s.Shape] = unlikely[s.Shape] || s.Unlikely
	}
	idle := e.needlessRequests()
	return func(s trace.Event) bool {
		switch {
		case s.Instance == "" || s.Kind == trace.Killed || s.Kind == trace.Restarted:
			return false
		case s.Kind == trace.Executed && s.Background() && s.Wrote() && e.Log.Of(trace.Restarted).Before(s.Index).Any():
			return !changesRows.MatchString(s.Step.Operation) // an instance that starts may reset or resume work
		case s.Kind == trace.Executed && s.Background():
			return idle[s.Request] || !s.Polled() && e.lockAction(s) == ""
		}
		return idle[s.Request] || s.Kind == trace.Executed && unlikely[s.Shape] && !s.ReplyLost
	}
}

// needlessRequests marks the retries and follow-ups that have had no effect. If the outcome is incomplete, it keeps the
// last, which shows why.
func (e evidence) needlessRequests() map[int]bool {
	idle, incomplete := map[int]bool{}, e.Progress(e.Run) == Incomplete
	for _, sent := range e.Log.Of(trace.Sent, trace.FollowedUp) {
		effect := e.Log.By(sent.Request).Where(func(s trace.Event) bool {
			routine := s.Background() || e.onLock(s.Step) || e.Repeated[s.Shape]
			return s.MovedMoney() || s.Modified() && s.Step.Server != trace.Provider && !routine
		})
		afterFault := sent.Kind == trace.FollowedUp && !e.Log.After(sent.Index).Of(trace.Resumed).Any()
		last := sent.Index == e.Log.Of(sent.Kind).Last().Index
		repeats := sent.Kind == trace.Sent && (sent.Retry || sent.Closing) || afterFault
		idle[sent.Request] = repeats && !effect.Any() && (!last || !incomplete)
	}
	return idle
}

func (e evidence) describe(event trace.Event) string {
	switch event.Kind {
	case trace.Sent:
		return describeRequest(event)
	case trace.Answered:
		if e.Log.By(event.Request).Of(trace.Killed, trace.HungUp).Before(event.Index).Any() && !event.Done {
			return ""
		}
		return answer(event)
	case trace.Executed:
		return e.describeStep(event)
	case trace.Blocked:
		return shortenStep(event.Step.Text) + " → " + cmp.Or(event.Reply.Error, "does not arrive")
	case trace.Expired:
		if !e.lockKeys[event.Key.Name] {
			return ""
		}
	case trace.Held, trace.Resumed:
		return e.describeThreads(event)
	}
	return strings.Replace(event.Kind.Traits().Text, "KEY", trace.Printable(event.Key.Name), 1) + event.Text
}

// describeThreads marks the beginning or the end of a hold, if the same instance has gone on writing meanwhile. Its
// steps would otherwise seem to come from one thread.
func (e evidence) describeThreads(event trace.Event) string {
	own := e.Log.By(event.Request)
	held := own.Of(trace.Held).Before(event.Index + 1).Last()
	resumed := own.Of(trace.Resumed).After(held.Index)
	if held.Kind == 0 || !resumed.Any() {
		return ""
	}
	meanwhile := e.Log.After(held.Index).Before(resumed[0].Index).Steps()
	switch {
	case !meanwhile.Where(func(s trace.Event) bool { return s.Instance == held.Instance && s.Wrote() }).Any():
		return ""
	case event.Kind == trace.Held:
		return "holds one thread here, while others go on"
	}
	return "The held thread of " + held.Instance + " goes on"
}

func describeRequest(event trace.Event) string {
	switch {
	case event.Retry:
		return "gets a retry" + event.Text
	case event.Command == 1:
		return "gets the other request"
	case event.Closing:
		return "gets the request again"
	case event.Request == 0:
		return "gets the request"
	}
	return "gets the request too"
}

func answer(event trace.Event) string {
	text := "answers with an error"
	if event.Done {
		text = "answers that it is done"
	}
	if event.Text != "" {
		text += ": " + units.Shorten(event.Text, 50)
	}
	return text
}

const stepWidth = 72

func (e evidence) describeStep(event trace.Event) string {
	refused := e.onLock(event.Step) && len(event.Reply.Changes) == 0
	result := cmp.Or(units.Shorten(event.Reply.Error, 50), string(event.Reply.Call.Outcome), e.lockAction(event))
	switch {
	case event.Reply.Call.ServerError:
		result = cmp.Or(result, "has no effect") + ", and answers with status 500"
	case result != "":
	case event.Step.Conditional && event.Reply.Empty:
		result = "refused"
	case refused && strings.HasPrefix(event.Step.Operation, "script"):
		result = "changes nothing"
	case event.Reply.Empty && event.Step.Server == trace.Redis:
		result = "nil"
	case event.Reply.Empty && event.Step.Kind == trace.Write && event.Step.Server == trace.Database:
		result = "changes no row"
	}
	if event.ReplyLost {
		result = cmp.Or(result, "takes effect") + ", but the reply is lost"
	}
	if result != "" {
		result = " → " + result
	}
	return shortenStep(event.Step.Text) + result
}

func (e evidence) lockAction(event trace.Event) string {
	for _, c := range event.Reply.Changes {
		switch {
		case !e.lockKeys[c.Name] || c.Event == "expire":
		case c.Exists:
			return "takes the lock"
		default:
			return "releases the lock"
		}
	}
	return ""
}

var (
	whereClause = regexp.MustCompile(`(?i) WHERE `)
	changesRows = regexp.MustCompile(`^(?i)(UPDATE|DELETE|WITH)\b`)
)

// shortenStep keeps the WHERE clause of a long statement, since that decides what a second request can do.
func shortenStep(text string) string {
	where := whereClause.FindStringIndex(text)
	if where == nil || len(text) <= stepWidth {
		return units.Shorten(text, stepWidth)
	}
	clause := units.Shorten(text[where[0]:], 2*stepWidth)
	return units.Shorten(text[:where[0]], stepWidth*2/3) + clause
}
