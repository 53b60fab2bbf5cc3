package trace

import "testing"

func TestPattern(t *testing.T) {
	for _, test := range []struct{ name, id, want string }{
		{"lock:order:7", "7", "lock:order:*"},
		{"lock_order_12", "12", "lock_order_*"},
		{"lock:V_St-x", "V_St-x", "lock:*"},
		{"{a}:3f2b8c1e-aaaa-bbbb-cccc-dddddddddddd", "1", "{a}:*"},
		{"idem:qUqP5cyxm6YcTAhz05Hph5gvu9M=", "1", "idem:*"},
		{"redisson_lock__channel_name", "1", "redisson_lock__channel_name"},
		{"\xac\xed\x00\x05t\x00\x06lock:7", "7", "?t?lock:*"},
	} {
		if got := Pattern(test.name, test.id); got != test.want {
			t.Errorf("Pattern(%q, %q) = %q, want %q", test.name, test.id, got, test.want)
		}
	}
}
