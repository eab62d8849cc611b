package boltfile

import (
	"fmt"
	"runtime/debug"
)

// Guard runs fn, which works on a bbolt file, and turns a panic or a fault in mapped
// memory into an error that wraps [ErrTorn]. Such a fault means that the disk has
// failed after the file was opened. Guard protects only the calling goroutine, so fn
// must not start another. A running bbolt transaction is rolled back if bbolt can.
func Guard(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", ErrTorn, p)
		}
	}()
	return fn()
}
