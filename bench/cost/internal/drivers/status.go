package drivers

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockcost/env/poll"
)

const (
	heartbeatInterval = 200 * time.Millisecond
	// maxMissedHeartbeats is how many reads in a row may show no heartbeat of a driver that is alive. It counts reads
	// instead of time, so that an outage of Redis is not taken for the end of a driver.
	maxMissedHeartbeats = 30
	// maxOutage is how long Redis may be unreachable, which allows for a failover.
	maxOutage = 30 * time.Second
	// keyTTL removes the hash if all drivers are killed.
	keyTTL = time.Minute
	// lastField decides between drivers that leave at the same moment. The one that deletes it is the last.
	lastField = "last"
)

// status is what a driver tells the others.
type status struct {
	Process   string            `json:"process"` // random
	Heartbeat int64             `json:"heartbeat"`
	Settings  map[string]string `json:"settings,omitempty"`
	Barrier   int               `json:"barrier"`    // the number of barriers that it has reached; Join is the first
	ArrivedAt time.Time         `json:"arrived_at"` // when it reached the latest one, on the clock of Redis
	Stopped   bool              `json:"stopped,omitempty"`
	Failure   string            `json:"failure,omitempty"` // the first failure of any driver that it knows of

	Objections map[int]string `json:"objections,omitempty"` // see Agree; by the number of their barrier
}

// peer is what is known about another driver.
type peer struct {
	status
	text string // the latest value of its field
	// joined is set once the field has changed. Until then, it may be what a killed run with the same name has left.
	joined bool
	missed int  // heartbeats in a row
	gone   bool // it has left, or was killed
}

// register writes this driver's first status, and starts its heartbeats.
func (g *Group) register(ctx context.Context) error {
	if _, err := g.clockOffset(ctx); err != nil { // a missing permission should show before anybody waits
		return err
	}
	found, err := g.read(ctx)
	if err != nil {
		return err
	}
	own := g.options.Number
	if before := found[own]; before != "" {
		if err := poll.Sleep(ctx, 5*heartbeatInterval); err != nil {
			return err
		}
		if found, err = g.read(ctx); err != nil {
			return err
		}
		if found[own] != before {
			return fmt.Errorf("%s of a run named %q is already running: give each driver its own number, and each run "+
				"its own name", g.name(own), g.options.Name)
		}
	}
	for number := 1; number <= g.options.Count; number++ {
		if number != own {
			g.peers[number] = &peer{text: found[number]}
		}
	}
	// Try HDEL too, since without it no driver would ever be the last to leave.
	if err := g.client.Do(ctx, g.key, "hdel", g.key, own).Err(); err != nil {
		return err
	}
	if err := g.write(ctx); err != nil {
		return err
	}
	stop := make(chan struct{})
	g.stopHeartbeats = func() { stop <- struct{}{} }
	go g.sendHeartbeats(stop)
	return nil
}

// sendHeartbeats exchanges statuses with the other drivers until it receives from stop.
func (g *Group) sendHeartbeats(stop <-chan struct{}) {
	ctx := context.Background()
	for lastContact := time.Now(); ; {
		select {
		case <-stop:
			return
		case <-time.After(heartbeatInterval):
		}
		found, err := g.read(ctx)
		if err == nil {
			err = g.write(ctx)
		}
		g.mu.Lock()
		switch {
		case err == nil:
			lastContact = time.Now()
			g.update(found)
		case time.Since(lastContact) > maxOutage:
			g.fail(fmt.Errorf("%w: %s has lost contact with the others: %w", ErrIncomplete, g.name(g.options.Number), err))
			for _, p := range g.peers {
				p.gone = true
			}
		}
		g.mu.Unlock()
	}
}

// update takes in the fields that were read from the hash. g.mu must be held.
func (g *Group) update(found map[int]string) {
	var own status
	if json.Unmarshal([]byte(found[g.options.Number]), &own) == nil && own.Process != g.own.Process {
		g.fail(fmt.Errorf("%w: %s was started twice", ErrIncomplete, g.name(g.options.Number)))
	}
	for number, p := range g.peers {
		var next status
		text := found[number]
		switch {
		case text != p.text && json.Unmarshal([]byte(text), &next) == nil:
			if err := g.conflict(number, p, next); err != nil {
				g.fail(err)
			}
			*p = peer{status: next, text: text, joined: true}
		case !p.joined:
		case text == "" && p.Stopped:
			p.gone = true
		default:
			p.missed++
			p.gone = p.missed > maxMissedHeartbeats
			switch {
			case !p.gone || p.Stopped:
			case text == "": // a killed driver leaves its field behind
				g.fail(fmt.Errorf("%w: %s has left without %s", ErrIncomplete, g.name(number), g.name(g.options.Number)))
			default:
				g.fail(fmt.Errorf("%w: %s has stopped responding", ErrIncomplete, g.name(number)))
			}
		}
	}
}

// conflict returns why the run cannot go on after a driver has sent the next status, or nil if it can.
func (g *Group) conflict(number int, p *peer, next status) error {
	if next.Failure != "" {
		return fmt.Errorf("%w: %s", ErrIncomplete, next.Failure)
	}
	if p.joined && next.Process != p.Process {
		return fmt.Errorf("%w: %s was started twice", ErrIncomplete, g.name(number))
	}
	for _, key := range slices.Sorted(maps.Keys(next.Settings)) {
		if ours, theirs := g.options.Settings[key], next.Settings[key]; ours != theirs {
			return fmt.Errorf("%w: drivers %d and %d differ in %s: %.80s and %.80s",
				ErrIncomplete, g.options.Number, number, key, ours, theirs)
		}
	}
	return nil
}

// read returns the fields of the hash, by the number of their driver.
func (g *Group) read(ctx context.Context) (map[int]string, error) {
	reply, err := g.client.Do(ctx, g.key, "hgetall", g.key).StringSlice()
	found := map[int]string{}
	for pair := range slices.Chunk(reply, 2) {
		if number, _ := strconv.Atoi(pair[0]); number >= 1 && number <= g.options.Count {
			found[number] = pair[1]
		}
	}
	return found, err
}

// write stores this driver's status with the next heartbeat.
func (g *Group) write(ctx context.Context) error {
	g.mu.Lock()
	g.own.Heartbeat++
	if failure := context.Cause(g.failed); failure != nil {
		g.own.Failure = strings.TrimPrefix(failure.Error(), ErrIncomplete.Error()+": ")
	}
	text, err := json.Marshal(g.own)
	g.mu.Unlock()
	if err != nil {
		return err
	}
	if err := g.client.Do(ctx, g.key, "hset", g.key, g.options.Number, text, lastField, "").Err(); err != nil {
		return err
	}
	return g.client.Do(ctx, g.key, "pexpire", g.key, keyTTL.Milliseconds()).Err()
}

// clockOffset returns how far the local clock is ahead of that of Redis, to within half an RTT.
func (g *Group) clockOffset(ctx context.Context) (offset time.Duration, err error) {
	const samples = 10
	var shortest time.Duration
	for good, deadline := 0, time.Now().Add(maxOutage); good < samples; {
		start := time.Now()
		reply, err := g.client.Do(ctx, g.key, "time").Int64Slice()
		rtt := time.Since(start)
		switch running := g.stopHeartbeats != nil; {
		case err == nil:
			if good++; good == 1 || rtt < shortest {
				offset, shortest = start.Add(rtt/2).Sub(time.Unix(reply[0], 1000*reply[1])), rtt
			}
		case !running || start.After(deadline) || poll.Sleep(ctx, heartbeatInterval) != nil: // else Redis is failing over
			return 0, fmt.Errorf("reading the clock of Redis: %w", err)
		}
	}
	return offset, nil
}
