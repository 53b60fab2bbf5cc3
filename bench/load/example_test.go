package load_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"lockcost/bench/load"
)

// The load is open-loop: operations start every 5 ms although each takes 20 ms. A single
// closed-loop client would have sent only five.
func ExampleRun() {
	plan := load.Plan{Rate: 200, Duration: 100 * time.Millisecond, Workers: 16, Timeout: time.Minute}
	request := load.Operation(func(_ context.Context, op *load.Op) error {
		op.Sleep(20 * time.Millisecond)
		return nil
	})
	recording, err := load.Run(context.Background(), plan, request.Job)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(recording.Offered, "offered,", recording.Done, "done")
	// Output: 20 offered, 20 done
}

// Two jobs take turns in slices of 50 ms, so that they see the same machine.
func ExampleInterleave() {
	plan := load.Plan{
		Rate: 200, Duration: 200 * time.Millisecond, Slice: 50 * time.Millisecond, Workers: 16, Timeout: time.Minute,
		Classify: func(err error) (load.Outcome, string) { return load.Refused, err.Error() },
	}
	free := load.Operation(func(context.Context, *load.Op) error { return nil })
	contended := load.Operation(func(context.Context, *load.Op) error { return errors.New("held") })
	recordings, err := load.Interleave(context.Background(), plan, []load.Job{free.Job, contended.Job})
	if err != nil {
		log.Fatal(err)
	}
	for _, r := range recordings {
		fmt.Println(r.Done, "done,", r.Refused["held"], "held")
	}
	// Output:
	// 20 done, 0 held
	// 0 done, 20 held
}
