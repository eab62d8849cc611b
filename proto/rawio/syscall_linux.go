package lane

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// readNow and writeNow are for descriptors that never block. They don't tell Go's scheduler of
// the system call: in a program that was idle that wakes the runtime's monitor thread, for every
// call of a tool.

func readNow(fd int, into []byte) (int, error) { return rawIO(unix.SYS_READ, fd, into) }

func writeNow(fd int, data []byte) (int, error) { return rawIO(unix.SYS_WRITE, fd, data) }

func rawIO(call uintptr, fd int, data []byte) (int, error) {
	n, _, errno := unix.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(data))), uintptr(len(data))) //nolint:gosec // as unix.Read does it
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
