package cluster

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// bootClock is CLOCK_BOOTTIME. The shim that ends workers with their lease reads the same
// clock.
type bootClock struct{}

// Now implements [Clock]. Each call of a session reads the clock, so Go's scheduler isn't told of the system call.
func (bootClock) Now() time.Duration {
	var t unix.Timespec
	_, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&t)), 0) //nolint:gosec // as unix.ClockGettime does it
	if errno != 0 {
		return Forever // no lease is valid then
	}
	return time.Duration(t.Nano())
}

func newClock() Clock { return bootClock{} }
