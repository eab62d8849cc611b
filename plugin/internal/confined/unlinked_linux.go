package confined

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/plugin/proc"
)

// unlinkedBytes adds up the files that processes hold open although no folder lists them: removed files and memfds.
// It leaves out those that the host shares with the worker.
func unlinkedBytes(members []proc.Stat) (total int64) {
	const blockSize = 512
	type identity struct{ device, inode uint64 }
	seen := map[identity]bool{}
	for _, m := range members {
		descriptors, _ := os.ReadDir(pathOf(m.PID, "fd")) // the process may be gone
		for _, fd := range descriptors {
			var st unix.Stat_t
			path := pathOf(m.PID, "fd/"+fd.Name())
			if unix.Stat(path, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || st.Nlink > 0 {
				continue
			}
			file := identity{uint64(st.Dev), st.Ino} //nolint:unconvert // it has 32 bits on some systems
			if !seen[file] && !isArena(path) {
				total += st.Blocks * blockSize
			}
			seen[file] = true
		}
	}
	return total
}

// isArena recognizes the host's memfds by their name. The sandbox's filter keeps a worker from making such a file.
func isArena(descriptor string) bool {
	target, _ := os.Readlink(descriptor) // it may be closed by now
	return target == "/memfd:snakepit-arena (deleted)"
}
