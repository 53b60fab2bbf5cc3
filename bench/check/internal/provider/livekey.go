package provider

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

var liveKey = regexp.MustCompile(`[sr]k_live_[[:alnum:]]{24,}`)

// RefuseLiveKey returns an error if a text contains a secret or restricted key for Stripe's live mode. where names the
// text in that error.
func RefuseLiveKey(where, text string) error {
	for _, key := range liveKey.FindAllString(text, -1) {
		if secret := key[len("sk_live_"):]; strings.Trim(secret, secret[:1]) != "" { // unlike sk_live_xxxx…
			return errors.New(where + " contains a live Stripe key. A client that ignores lockcost's proxy would move " +
				"real money with it. Replace it with a made-up key, such as sk_test_any")
		}
	}
	return nil
}

// RefuseLiveKey returns an error if the call contains a live key.
func (r *Request) RefuseLiveKey() error {
	user, _, _ := r.BasicAuth()
	return RefuseLiveKey("a call of the service", fmt.Sprint(user, " ", r.Header, r.params))
}
