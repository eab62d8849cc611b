//go:build !linux

package memorystore

import "os"

func syncData(f *os.File) error { return f.Sync() }
