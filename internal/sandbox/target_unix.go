//go:build unix

package sandbox

import (
	"os"
	"syscall"
)

func targetOf(path string) (target, error) {
	found, err := os.Stat(path)
	if err != nil {
		return target{}, err
	}
	stat, _ := found.Sys().(*syscall.Stat_t)                                               // Each Unix has it.
	return target{device: uint64(stat.Dev), inode: stat.Ino, isFolder: found.IsDir()}, nil //nolint:unconvert // its type differs between systems
}
