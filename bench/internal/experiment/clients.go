package experiment

import (
	"slices"

	"lockcost/results"
	"lockcost/workloads"
)

// Clients returns what workloads.Observe has found, once for each lock client of the paths.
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
