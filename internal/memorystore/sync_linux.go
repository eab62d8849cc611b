package memorystore

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncData makes a file's bytes durable, and not its times.
func syncData(f *os.File) error { return os.NewSyscallError("fdatasync", unix.Fdatasync(int(f.Fd()))) }
