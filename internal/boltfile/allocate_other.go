//go:build !linux

package boltfile

import "os"

// allocate appends zeros to a file up to the offset to. Zeros take room on most disks.
func allocate(file *os.File, _, to int64) error { return fill(file, to) }
