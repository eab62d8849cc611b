//go:build unix && !linux

package lane

import "golang.org/x/sys/unix"

func readNow(fd int, into []byte) (int, error) { return unix.Read(fd, into) }

func writeNow(fd int, data []byte) (int, error) { return unix.Write(fd, data) }
