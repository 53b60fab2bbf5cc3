package experiment

import (
	"slices"

	"lockcost/results"
	"lockcost/workloads"
)

// Clients describes the behavior of each lock library that the paths use, as found by workloads.Observe. A
// library client that several paths share is listed once.
func Clients(paths []workloads.Path) (all []results.Client) {
	for i, path := range paths {
		if b := path.Behavior(); b != nil && !slices.ContainsFunc(paths[:i], path.SharesClient) {
			all = append(all, results.Client{
				Name: b.Client, Waits: b.Waits, LeaseNS: (*int64)(b.Lease), Renews: b.Renews, ChecksOwner: b.ChecksOwner,
			})
		}
	}
	return all
}
