//go:build !unix

package rawio

import "errors"

// ReadNow reads a descriptor that never blocks.
func ReadNow(int, []byte) (int, error) { return 0, errors.ErrUnsupported }

// WriteNow writes to a descriptor that never blocks.
func WriteNow(int, []byte) (int, error) { return 0, errors.ErrUnsupported }
