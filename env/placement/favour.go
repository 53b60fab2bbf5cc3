package placement

// PriorityMode is how some servers got priority over the others on their CPUs.
type PriorityMode string

// From the strongest way to the weakest. An empty string means that none was
// permitted.
const (
	PriorityRealtime      PriorityMode = "realtime"       // they have real-time priority
	PriorityNice          PriorityMode = "nice"           // they have the highest ordinary priority
	PriorityOthersLowered PriorityMode = "others lowered" // the others were given a low priority
)

// Prioritize gives the processes in first priority over those in others, in the
// strongest way that is permitted. A server that has its own machine in
// production then answers as fast as it does there. Use it only for servers
// that work for microseconds at a time, because nobody else gets the CPU
// meanwhile. Child processes of a favoured process have ordinary priority.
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
