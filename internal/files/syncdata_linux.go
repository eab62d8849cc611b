package files

import (
	"os"

	"golang.org/x/sys/unix"
)

// SyncData makes a file's bytes durable, and not its times.
func SyncData(f *os.File) error { return os.NewSyscallError("fdatasync", unix.Fdatasync(int(f.Fd()))) }
