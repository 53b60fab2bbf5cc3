package latency

// Anomaly describes wrong data or lost locks that a run or a sweep found when it checked its results after a
// period of load.
type Anomaly struct {
	Kind  AnomalyKind `json:"kind"`
	Count int64       `json:"count"`
	// Paths names the paths that may have caused the anomaly. There can be several, because paths that take turns
	// in a round use the same orders.
	Paths []string `json:"paths"`
	Cause string   `json:"cause,omitempty"` // "" if it is unknown
}

// AnomalyKind says what an Anomaly counts.
type AnomalyKind string

// The kinds of anomalies, the worst first.
const (
	DuplicateCharge AnomalyKind = "charged_twice"  // orders with more than one charge
	LostUpdate      AnomalyKind = "lost_update"    // charges of an account that another job overwrote
	MissingCharge   AnomalyKind = "missing_charge" // jobs that succeeded and left no charge
	LostLock        AnomalyKind = "lost_lock"      // jobs that found their lock gone
)
