//go:build unix && (!linux || race)

package rawio

import "syscall"

// ReadNow reads a descriptor that never blocks.
func ReadNow(fd int, into []byte) (int, error) { return syscall.Read(fd, into) }

// WriteNow writes to a descriptor that never blocks.
func WriteNow(fd int, data []byte) (int, error) { return syscall.Write(fd, data) }
