//go:build !linux

package boltfile

import "os"

// allocate makes a file to bytes long by zeros, which take room on most disks.
func allocate(file *os.File, _, to int64) error { return fill(file, to) }
