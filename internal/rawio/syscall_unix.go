//go:build unix && (!linux || race)

package rawio

import "syscall"

// ReadNow reads a descriptor that never blocks.
func ReadNow(fd int, into []byte) (int, error) {
	n, err := syscall.Read(fd, into)
	return max(n, 0), err
}

// WriteNow writes to a descriptor that never blocks.
func WriteNow(fd int, data []byte) (int, error) {
	n, err := syscall.Write(fd, data)
	return max(n, 0), err
}
