//go:build !race

package rawio

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// ReadNow reads a descriptor that never blocks.
func ReadNow(fd int, into []byte) (int, error) { return transfer(unix.SYS_READ, fd, into) }

// WriteNow writes to a descriptor that never blocks.
func WriteNow(fd int, data []byte) (int, error) { return transfer(unix.SYS_WRITE, fd, data) }

func transfer(call uintptr, fd int, data []byte) (int, error) {
	n, _, errno := unix.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(data))), uintptr(len(data))) //nolint:gosec // as unix.Read does it
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
