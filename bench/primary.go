package bench

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

// primaryWatch detects failovers during a run, from Sentinel events or else by comparing
// roles before and after.
type primaryWatch struct {
	redis env.Redis
	stop  context.CancelFunc
	wg    sync.WaitGroup
	role  string // the primary before the run, if there are no Sentinels

	mu       sync.Mutex
	switches []primarySwitch
}

// primarySwitch is one change of the primary, as the first Sentinel reported
// it.
type primarySwitch struct {
	at       time.Time
	from, to string
}

// switchMasterChannel is where Sentinels announce a new primary
// (https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#pubsub-messages).
const switchMasterChannel = "+switch-master"

func watchPrimary(ctx context.Context, r env.Redis) *primaryWatch {
	w := &primaryWatch{redis: r}
	if len(r.Sentinels) == 0 {
		w.stop = func() {}
		w.role = w.primary(ctx)
		return w
	}
	ctx, w.stop = context.WithCancel(context.WithoutCancel(ctx))
	for _, addr := range r.Sentinels {
		w.wg.Go(func() { w.listen(ctx, addr) })
	}
	return w
}

// listen records a Sentinel's events, reconnecting after errors.
func (w *primaryWatch) listen(ctx context.Context, addr string) {
	sentinel := redis.NewSentinelClient(w.redis.SentinelOptions(addr))
	defer sentinel.Close()
	pubsub := sentinel.Subscribe(ctx, switchMasterChannel)
	defer context.AfterFunc(ctx, func() { _ = pubsub.Close() })() // unblocks ReceiveMessage
	for ctx.Err() == nil {
		m, err := pubsub.ReceiveMessage(ctx)
		if err != nil {
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
			continue
		}
		if name, from, to := env.ParseSwitch(m.Payload); name == w.redis.MasterName {
			w.add(primarySwitch{time.Now(), from, to})
		}
	}
}

// add records a change, but only once, since every Sentinel announces it.
func (w *primaryWatch) add(s primarySwitch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.switches); n == 0 || w.switches[n-1].to != s.to {
		w.switches = append(w.switches, s)
	}
}

// primary returns the address of the server whose role is master, or "".
func (w *primaryWatch) primary(ctx context.Context) string {
	if len(w.redis.Replicas) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	for _, addr := range slices.Concat([]string{w.redis.Primary}, w.redis.Replicas) {
		c := redis.NewClient(w.redis.Options(addr))
		role, err := c.Do(ctx, "role").Slice()
		_ = c.Close()
		if err == nil && len(role) > 0 && role[0] == "master" {
			return addr
		}
	}
	return ""
}

// end stops the watch, and describes each change.
func (w *primaryWatch) end(ctx context.Context) (changes []string) {
	w.stop()
	w.wg.Wait()
	for _, s := range w.switches {
		changes = append(changes, fmt.Sprintf("the primary changed from %s to %s at %s, according to Sentinel",
			s.from, s.to, s.at.UTC().Format("15:04:05.0 UTC")))
	}
	if w.role == "" {
		return changes
	}
	if now := w.primary(ctx); now == "" {
		changes = append(changes,
			fmt.Sprintf("the primary was %s when the run began, and none of the servers was when it ended", w.role))
	} else if now != w.role {
		changes = append(changes, fmt.Sprintf("the primary changed from %s to %s while the run went on, "+
			"by their roles before and after", w.role, now))
	}
	return changes
}
