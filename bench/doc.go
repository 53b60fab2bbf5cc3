// Package bench has the Go benchmarks: go test -bench . ./bench.
//
// The experiments are below it. Package cost measures what each path adds to a job, the
// packages in safety count what each path prevents, load is the open-loop load generator
// under both, and cmd/lockcost is their command line.
package bench
