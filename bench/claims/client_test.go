package claims

import (
	"errors"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/process/processtest"
)

func TestClient_ErrorsIncludeAddress(t *testing.T) {
	stack := processtest.Start(t, env.Spec{})
	c := client(stack, stack.Redis.Primary)
	defer c.Close()
	conn := c.Conn()
	defer conn.Close()
	if err := c.Get(t.Context(), "nothing").Err(); !errors.Is(err, redis.Nil) {
		t.Errorf("a key that is not there: %v", err)
	}
	if err := conn.Do(t.Context(), "WAIT").Err(); err == nil || strings.Contains(err.Error(), "no answer") {
		t.Errorf("what the server refuses: %v", err)
	}
	if err := stack.Faults.Kill("primary"); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{c.Set(t.Context(), "key", "value", 0).Err(), conn.Wait(t.Context(), 1, waitTimeout).Err()} {
		if err == nil || !strings.Contains(err.Error(), "no answer from Redis on "+stack.Redis.Primary) {
			t.Errorf("the server is dead: %v", err)
		}
	}
}
