//go:build !linux || portable

package env

import (
	"errors"
	"fmt"
)

// RequireLinux returns an error that wraps errors.ErrUnsupported, because this is not Linux.
func RequireLinux(what string) error {
	return fmt.Errorf("%w: %s needs Linux; run it in a Linux VM or container", errors.ErrUnsupported, what)
}
