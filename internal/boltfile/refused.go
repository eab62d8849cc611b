package boltfile

import (
	"errors"
	"strings"
	"syscall"
)

// Refused reports whether err says that the disk has refused a write which it may take later, because the
// disk is full, read-only or failing. The file is then as good as before. Any other error comes from a
// damaged or closed file, or from the caller.
func Refused(err error) bool {
	if err == nil || errors.Is(err, ErrTorn) {
		return false
	}
	var number syscall.Errno
	if errors.As(err, &number) {
		return true
	}
	text := err.Error() // bbolt drops the cause when it makes its file longer
	return strings.Contains(text, "file resize error") || strings.Contains(text, "file sync error")
}
