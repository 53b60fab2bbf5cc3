package placement

// PriorityMode is the mechanism by which Prioritize ranked the servers.
type PriorityMode string

// The modes, strongest first. The empty mode means that none was permitted.
const (
	PriorityRealtime      PriorityMode = "realtime"       // SCHED_FIFO
	PriorityNice          PriorityMode = "nice"           // nice -20
	PriorityOthersLowered PriorityMode = "others lowered" // the other servers were reniced
)

// Prioritize schedules the processes in first ahead of those in others, using the
// strongest permitted mode, to approximate a dedicated machine. Use it only for servers
// that run for microseconds at a time, because they starve everything else meanwhile.
// Their children do not inherit the priority.
func Prioritize(first, others []int) PriorityMode {
	switch {
	case len(first) == 0:
		return ""
	case setAll(first, serverRealtime):
		// Unrelated programs may run on these CPUs too, so put the other
		// servers before those.
		_ = setAll(others, serverRaised)
		return PriorityRealtime
	case setAll(first, serverNice):
		return PriorityNice
	case len(others) > 0 && setAll(others, serverLowered):
		return PriorityOthersLowered
	}
	return ""
}

func setAll(pids []int, set func(thread int) error) bool {
	for _, pid := range pids {
		if eachThread(pid, set) != nil {
			return false
		}
	}
	return true
}
