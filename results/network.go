package results

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/results/units"
)

// Network holds the RTTs that lockcost added, in nanoseconds. The zero value adds
// none: it is loopback, or the real network to the user's servers.
type Network struct {
	ReplicaRTTNS int64 `json:"replica_rtt_ns"` // between the primary and its replicas
	LedgerRTTNS  int64 `json:"ledger_rtt_ns"`  // between the client and the ledger
	ClientRTTNS  int64 `json:"client_rtt_ns"`  // between the client and the lock service
	// ReplicaNagle is set if the replicas were simulated to lack TCP_NODELAY, as they do after a partial
	// resynchronization. Nagle's algorithm then holds back their answers to WAIT.
	ReplicaNagle bool `json:"replica_nagle,omitempty"`
}

// Hop is a link of a Network to which an RTT can be added. Its value is the name of the flag that sets that RTT.
type Hop string

// The hops of a Network.
const (
	ReplicaRTT Hop = "replica-rtt"
	LedgerRTT  Hop = "ledger-rtt"
	ClientRTT  Hop = "client-rtt"
)

// Hops lists all hops.
var Hops = []Hop{ReplicaRTT, LedgerRTT, ClientRTT}

// Peer returns "replica", "ledger" or "client".
func (h Hop) Peer() string { return strings.TrimSuffix(string(h), "-rtt") }

func (n *Network) field(h Hop) *int64 {
	switch h {
	case ReplicaRTT:
		return &n.ReplicaRTTNS
	case LedgerRTT:
		return &n.LedgerRTTNS
	}
	return &n.ClientRTTNS
}

// RTT returns the RTT added to a hop.
func (n Network) RTT(h Hop) time.Duration { return time.Duration(*n.field(h)) }

// WithRTT returns a copy of the network with another RTT for one hop.
func (n Network) WithRTT(h Hop, rtt time.Duration) Network {
	*n.field(h) = int64(rtt)
	return n
}

// NagleSuffix is the last part of the Suffix of a network with ReplicaNagle.
const NagleSuffix = "nagle"

// Suffix returns the end of a label, such as @replica=1ms,ledger=1ms, or "" for the
// zero Network.
func (n Network) Suffix() string {
	var parts []string
	for _, h := range Hops {
		if rtt := n.RTT(h); rtt > 0 {
			parts = append(parts, h.Peer()+"="+rtt.String())
		}
	}
	if n.ReplicaNagle {
		parts = append(parts, NagleSuffix)
	}
	if parts == nil {
		return ""
	}
	return "@" + strings.Join(parts, ",")
}

// MeasuredRTT is the RTT that a proxy added during a run, according to probes. Every
// second probe bypasses the proxy.
type MeasuredRTT struct {
	TargetNS int64 `json:"target_ns"`
	// Percentiles of the probes through the proxy, minus DirectNS.
	P50NS    int64 `json:"p50_ns"`
	P90NS    int64 `json:"p90_ns"`
	P99NS    int64 `json:"p99_ns"`
	DirectNS int64 `json:"direct_p50_ns"` // median of the probes that bypass the proxy
	Probes   int64 `json:"probes"`
	Failed   int64 `json:"failed_probes"`
}

// MedianRTT returns the RTT whose P50 is the lower median of those that are not nil, or nil if there is none.
func MedianRTT(rtts []*MeasuredRTT) *MeasuredRTT {
	rtts = slices.DeleteFunc(slices.Clone(rtts), func(m *MeasuredRTT) bool { return m == nil })
	if len(rtts) == 0 {
		return nil
	}
	slices.SortFunc(rtts, func(a, b *MeasuredRTT) int { return cmp.Compare(a.P50NS, b.P50NS) })
	return rtts[(len(rtts)-1)/2]
}

// rttTolerance is how far the median may be from the target without a warning, unless 1 % of it is more.
const rttTolerance = 50 * time.Microsecond

// Warning describes an RTT that missed its target. It returns "" otherwise, and for
// a nil MeasuredRTT.
func (m *MeasuredRTT) Warning(h Hop) string {
	switch {
	case m == nil:
	case m.DirectNS >= m.TargetNS:
		return fmt.Sprintf("%s RTT not verified: a direct PING took %s, more than the target of %s",
			h.Peer(), units.Duration(m.DirectNS), units.Duration(m.TargetNS))
	case time.Duration(m.P50NS-m.TargetNS).Abs() > max(rttTolerance, time.Duration(m.TargetNS/100)):
		return fmt.Sprintf("%s RTT %s, not %s", h.Peer(), units.Duration(m.P50NS), units.Duration(m.TargetNS))
	}
	return ""
}
