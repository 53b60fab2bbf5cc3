package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockcost/bench/check/internal/trace"
	"lockcost/results"
)

// Timeline returns a run in the words of the service's own steps. It leaves out what cannot explain the outcome: steps
// in the background, reads of unrelated tables, and retries that have changed nothing.
func (p *Profile) Timeline(run trace.Run) (lines []results.CheckStep) {
	repeats := 0
	for _, e := range run.Log {
		line := results.CheckStep{AtNS: int64(e.At), Instance: e.Instance, Text: p.describe(run, e)}
		switch last := len(lines) - 1; {
		case line.Text == "" || p.needless(run, e):
		case last >= 0 && lines[last].Instance == line.Instance && lines[last].Text == repeated(line.Text, repeats):
			repeats++
			lines[last].Text = repeated(line.Text, repeats)
		default:
			lines, repeats = append(lines, line), 1
		}
	}
	return lines
}

func repeated(text string, times int) string {
	if times == 1 {
		return text
	}
	return fmt.Sprintf("%s (%d times)", text, times)
}

// needless reports whether an event adds nothing to the explanation.
func (p *Profile) needless(run trace.Run, e trace.Event) bool {
	if e.Instance == "" || e.Kind == trace.Killed {
		return false
	}
	unlikely := slices.ContainsFunc(p.allSteps(), func(s Step) bool { return s.Shape == e.Shape && s.Unlikely })
	if e.Kind == trace.Executed && (e.Background && p.lockAction(run, e) == "" || unlikely && !e.ReplyLost) {
		return true
	}
	// If the outcome is incomplete, the last retry shows why. Otherwise only a retry with an effect matters.
	own := run.Log.By(e.Request)
	sent := own.Of(trace.Sent, trace.FollowedUp).Last()
	effect := own.Where(func(e trace.Event) bool { return e.MovedMoney() || e.Wrote() && e.Step.Server == trace.Database })
	afterFault := sent.Kind == trace.FollowedUp && !run.Log.After(sent.Index).Of(trace.Resumed).Any()
	last := e.Request == run.Log.Of(sent.Kind).Last().Request
	return (sent.Kind == trace.Sent && sent.Retry || afterFault) && !effect.Any() && (!last || !p.Incomplete(run))
}

func (p *Profile) describe(run trace.Run, e trace.Event) string {
	key := trace.Printable(e.Key.Name)
	switch e.Kind {
	case trace.Sent:
		return describeRequest(e)
	case trace.Answered:
		if run.Log.By(e.Request).Of(trace.Killed, trace.HungUp).Before(e.Index).Any() {
			return ""
		}
		return answer(e)
	case trace.Executed:
		return p.describeStep(run, e)
	case trace.Blocked:
		return shorten(e.Step.Text, stepWidth) + " → does not arrive"
	case trace.Expired:
		if p.Lock(e.Key, run.ID) != nil {
			return key + " expires"
		}
	case trace.Lost:
		return key + " is lost"
	case trace.FailedOver:
		return "The new primary does not have " + key
	case trace.LeaseEnded:
		return key + " expires before the next retry"
	case trace.LeftOver:
		return "No request is running, but " + key + " still exists"
	case trace.KeptAlive:
		return "Its lease is renewed"
	case trace.Killed:
		return "is killed"
	case trace.KeysExpired:
		return "A day passes, and the provider forgets its idempotency keys"
	case trace.HungUp:
		return "The caller hangs up"
	}
	return e.Text
}

func describeRequest(e trace.Event) string {
	switch {
	case e.Retry:
		return "gets a retry" + e.Text
	case e.Command == 1:
		return "gets the other request"
	case e.Request == 0:
		return "gets the request"
	}
	return "gets the request too"
}

func answer(e trace.Event) string {
	text := "answers with an error"
	if e.Done {
		text = "answers that it is done"
	}
	if e.Text != "" {
		text += ": " + shorten(e.Text, 50)
	}
	return text
}

const stepWidth = 72

func (p *Profile) describeStep(run trace.Run, e trace.Event) string {
	result := cmp.Or(shorten(e.Reply.Error, 50), string(e.Reply.Call.Outcome), p.lockAction(run, e))
	switch {
	case e.Reply.Call.ServerError:
		result = cmp.Or(result, "has no effect") + ", and answers with status 500"
	case result != "":
	case p.Refused(e, run.ID) && e.Reply.Empty && strings.HasPrefix(e.Step.Operation, "SET"):
		result = "refused"
	case p.Refused(e, run.ID) && strings.HasPrefix(e.Step.Operation, "script"):
		result = "changes nothing"
	case e.Reply.Empty && e.Step.Server == trace.Redis:
		result = "nil"
	case e.Reply.Empty && e.Step.Kind == trace.Write && e.Step.Server == trace.Database:
		result = "changes no row"
	}
	if e.ReplyLost {
		result = cmp.Or(result, "takes effect") + ", but the reply is lost"
	}
	if result != "" {
		result = " → " + result
	}
	return shorten(e.Step.Text, stepWidth) + result
}

func (p *Profile) lockAction(run trace.Run, e trace.Event) string {
	for _, c := range e.Reply.Changes {
		switch {
		case p.Lock(c.Key, run.ID) == nil || c.Event == "expire":
		case c.Exists:
			return "takes the lock"
		default:
			return "releases the lock"
		}
	}
	return ""
}

// shorten cuts a text down to at most width characters.
func shorten(text string, width int) string {
	if runes := []rune(text); len(runes) > width {
		return string(runes[:width-1]) + "…"
	}
	return text
}
