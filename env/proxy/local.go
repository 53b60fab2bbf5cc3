package proxy

import (
	"context"
	"fmt"
	"reflect"
)

// local is the host of a proxy with Options.InProcess.
type local struct{ *controller }

// Call executes a command. A watch outlasts ctx, as it does in a process.
func (l local) Call(ctx context.Context, request, reply any) error {
	c := request.(command)
	if c.Op == opWatch {
		ctx = context.WithoutCancel(ctx)
	}
	result, err := l.handle(ctx, c)
	if err != nil {
		return fmt.Errorf("%s: %w", workerName, err)
	}
	if reply != nil {
		reflect.ValueOf(reply).Elem().Set(reflect.ValueOf(result))
	}
	return nil
}

func (l local) Done() <-chan struct{} { return l.relay.done }

func (l local) Close() error {
	l.stopWatch()
	return l.relay.Close()
}
