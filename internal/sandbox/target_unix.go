//go:build unix

package sandbox

import (
	"fmt"
	"os"
	"syscall"
)

func targetOf(path string) (string, error) {
	found, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	stat, _ := found.Sys().(*syscall.Stat_t) // Each Unix has it.
	return fmt.Sprintf("%d:%d", stat.Dev, stat.Ino), nil
}
