//go:build !portable

package env

// RequireLinux returns an error that wraps errors.ErrUnsupported unless this is Linux. The build tag portable selects
// the code for other systems on Linux too, so that it can be tested there.
func RequireLinux(what string) error { return nil }
