//go:build !linux

package putbuffer

import (
	"errors"
	"os"
)

func serve(*os.File, *askers) (stop func(), err error) { return nil, errors.ErrUnsupported }
