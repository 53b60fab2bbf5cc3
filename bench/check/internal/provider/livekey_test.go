package provider

import (
	"strings"
	"testing"
)

func TestRefuseLiveKey(t *testing.T) {
	secret := strings.Repeat("a1B", 9)
	for text, refused := range map[string]bool{
		"KEY=sk_live_" + secret: true, "rk_live_" + secret: true,
		"sk_test_" + secret: false, "pk_live_" + secret: false, "sk_live_" + strings.Repeat("x", 24): false,
	} {
		err := RefuseLiveKey("a file", text)
		if (err != nil) != refused || err != nil && strings.Contains(err.Error(), secret) {
			t.Errorf("%s: got %v; want an error: %t, which must not repeat the key", text, err, refused)
		}
	}
}
