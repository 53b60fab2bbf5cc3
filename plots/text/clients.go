package text

import (
	"time"

	"lockcost/results"
)

// Clients says in a sentence or two what each lock client was seen to do.
func Clients(e results.Environment) (notes []string) {
	for _, c := range e.Clients {
		notes = append(notes, client(c))
	}
	return notes
}

func client(c results.Client) string {
	var seen, unknown []string
	add := func(fact *bool, yes, no, question string) {
		switch {
		case fact == nil:
			unknown = append(unknown, question)
		case *fact:
			seen = append(seen, yes)
		default:
			seen = append(seen, no)
		}
	}
	add(c.Waits, "sends WAIT", "sends no WAIT", "whether it sends WAIT")
	switch {
	case c.LeaseNS == nil:
		unknown = append(unknown, "how long its lease is")
		add(c.Renews, "renews its lease", "does not renew its lease", "whether it renews it")
	case *c.LeaseNS == 0:
		seen = append(seen, "takes locks that never expire")
	case c.Renews == nil:
		seen = append(seen, "has a lease of "+time.Duration(*c.LeaseNS).String())
		unknown = append(unknown, "whether it renews its lease")
	default:
		lease := "its lease of " + time.Duration(*c.LeaseNS).String()
		add(c.Renews, "renews "+lease, "does not renew "+lease, "")
	}
	add(c.ChecksOwner, "releases only its own lock", "releases the locks of others",
		"whether it releases only its own lock")
	if seen == nil {
		return "Nothing could be observed of " + c.Name + ": it is unknown " + List(unknown, "and") + "."
	}
	note := "Observed: " + c.Name + " " + List(seen, "and") + "."
	if unknown != nil {
		note += " It is unknown " + List(unknown, "and") + "."
	}
	return note
}
