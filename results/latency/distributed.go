package latency

import (
	"fmt"
)

// DriverRate is the rate that this record's driver had to produce, per second.
func (p Plan) DriverRate() float64 {
	if p.Driver > 0 {
		return p.RatePerS / float64(p.Drivers)
	}
	return p.RatePerS
}

// Distribution says which drivers the record of a distributed run is from. It returns "" for any other run.
func (p Plan) Distribution() string {
	switch {
	case p.Driver > 0:
		return fmt.Sprintf("driver %d of %d at %.6g/s", p.Driver, p.Drivers, p.DriverRate())
	case p.Drivers > 0:
		return fmt.Sprintf("%d drivers", p.Drivers)
	}
	return ""
}
