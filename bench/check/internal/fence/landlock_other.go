//go:build !linux || portable

package fence

import "errors"

// Supported returns Nothing, because only Linux has Landlock.
func Supported() Level { return Nothing }

func restrictPorts([]uint16) error { return errors.ErrUnsupported }

func restrictSockets([]string) error { return errors.ErrUnsupported }
