package check

import "testing"

func TestKeyNames(t *testing.T) {
	const uuid = "123e4567-e89b-12d3-a456-426614174000"
	for _, test := range []struct{ name, order, label, shape string }{
		{"lock:7", "7", "lock:{order}", "lock:*"},
		{"7", "7", "{order}", "*"},
		{"v1:lock:1", "1", "v1:lock:{order}", "*:lock:*"},
		{"lock:17", "7", "lock:17", "lock:*"},
		{"lock:7:user:71", "7", "lock:{order}:user:71", "lock:*:user:*"},
		{"lock:{7}", "7", "lock:{{order}}", "lock:{*}"},
		{"lock:ord_a.b", "ord_a.b", "lock:{order}", "lock:*"},
		{"lock:ord_axb", "ord_a.b", "lock:ord_axb", "lock:ord_axb"},
		{"lock:" + uuid, uuid, "lock:{order}", "lock:*"},
		{"lock:" + uuid, "7", "lock:" + uuid, "lock:*"},
		{"payments", "7", "payments", "payments"},
	} {
		label := withPlaceholder(test.name, test.order)
		if label != test.label || shape(label) != test.shape {
			t.Errorf("%+v: got the label %q and the shape %q", test, label, shape(label))
		}
		if !keyPattern(shape(label)).MatchString(test.name) {
			t.Errorf("%s does not match its own shape, %s", test.name, shape(label))
		}
	}
}
