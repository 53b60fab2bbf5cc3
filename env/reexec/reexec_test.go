package reexec

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	Main(
		NewWorker("echo", echo),
		NewWorker("broken", func(context.Context, any, *Child) error { return errors.New("bad config") }),
		NewWorker("crash", func(context.Context, any, *Child) error { panic("boom") }),
		NewWorker("mute", func(context.Context, any, *Child) error { time.Sleep(time.Minute); return nil }),
	)
	os.Exit(m.Run())
}

// echo greets the name in its configuration, and then repeats each request.
func echo(_ context.Context, name string, c *Child) error {
	return Serve(c, "hello "+name, func(request any) (any, error) {
		text, ok := request.(string)
		if !ok {
			return nil, fmt.Errorf("not a string: %v", request)
		}
		return text + "!", nil
	})
}

func TestProcess_Call(t *testing.T) {
	var greeting string
	p, err := Start(t.Context(), Options{Worker: "echo", Config: "world"}, &greeting)
	if err != nil {
		t.Fatal(err)
	}
	if greeting != "hello world" || p.PID == os.Getpid() {
		t.Errorf("process %d: got %q, want hello world from a child", p.PID, greeting)
	}
	var reply string
	if err := p.Call(t.Context(), "again", &reply); err != nil || reply != "again!" {
		t.Errorf("got %q, %v, want again!", reply, err)
	}
	if err := p.Call(t.Context(), 7, &reply); err == nil || !strings.Contains(err.Error(), "echo: not a string: 7") {
		t.Errorf("got %v, want the handler's error", err)
	}
	for range 2 {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	}
	if err := syscall.Kill(p.PID, 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("process %d is still running: %v", p.PID, err)
	}
	if err := p.Call(t.Context(), "too late", nil); err == nil {
		t.Error("Call succeeded after Close")
	}
}

// A stopped worker stands for one that gets no CPU time.
func TestProcess_Idle(t *testing.T) {
	p, err := Start(t.Context(), Options{Worker: "echo", Config: "world", Idle: true}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if group, err := syscall.Getpgid(p.PID); err != nil || group != syscall.Getpgrp() {
		t.Errorf("got group %d and %v, want that of this process, which Ctrl-Z suspends", group, err)
	}
	_ = syscall.Kill(p.PID, syscall.SIGSTOP)
	began := time.Now()
	if err := p.Close(); err != nil || time.Since(began) >= exitTimeout {
		t.Errorf("got %v after %v, want Close not to wait", err, time.Since(began))
	}
	<-p.Done()
}

func TestStart_Errors(t *testing.T) {
	for worker, want := range map[string]string{
		"broken":  "starting the broken: bad config",
		"crash":   "boom",
		"unknown": `unknown worker "unknown"`,
	} {
		_, err := Start(t.Context(), Options{Worker: worker}, nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", worker, err, want)
		}
	}
}

func TestStart_Canceled(t *testing.T) {
	for _, idle := range []bool{false, true} {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if _, err := Start(ctx, Options{Worker: "mute", Idle: idle}, nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("idle %v: got %v, want DeadlineExceeded", idle, err)
		}
	}
}
