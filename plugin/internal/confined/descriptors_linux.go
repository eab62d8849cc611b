package confined

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

const (
	blockSize = 512
	// pipePages is the size of a pipe, which the SDK's filter keeps at its default.
	pipePages = 16
)

// addDescriptors counts each socket and pipe as full, and the removed files but for those that the host shares.
func (h *holdings) addDescriptors(tid int) {
	for _, fd := range numbersIn(pathOf(tid, "fd")) {
		var st unix.Stat_t
		path := pathOf(tid, "fd/"+strconv.Itoa(fd))
		if unix.Stat(path, &st) != nil || !h.isNew(inode{uint64(st.Dev), st.Ino}) { //nolint:unconvert // it has 32 bits on some systems
			continue
		}
		switch st.Mode & unix.S_IFMT {
		case unix.S_IFSOCK:
			inFlight := number(fieldsOf(tid, "fdinfo/"+strconv.Itoa(fd))["scm_fds"]) // each may be a socket too
			h.kernel += (1 + inFlight) * socketBuffer()
		case unix.S_IFIFO:
			h.kernel += int64(pipePages * os.Getpagesize())
		case unix.S_IFREG:
			if st.Nlink == 0 && !isArena(path) {
				h.unlinked += st.Blocks * blockSize
			}
		}
	}
}

// isArena recognizes the host's memfds by their name. The sandbox's filter keeps a worker from making such a file.
func isArena(descriptor string) bool {
	target, _ := os.Readlink(descriptor) // it may be closed by now
	return target == "/memfd:snakepit-arena (deleted)"
}

func deviceOf(major, minor int64) uint64 {
	return unix.Mkdev(uint32(major), uint32(minor)) //nolint:gosec // they have 12 and 20 bits
}
