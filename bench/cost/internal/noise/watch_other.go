//go:build !linux || portable

package noise

import (
	"context"
	"errors"

	"lockcost/env/reexec"
)

func serve(context.Context, config, *reexec.Child) error { return errors.ErrUnsupported }
