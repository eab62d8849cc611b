//go:build unix

package proc

import (
	"os"
	"syscall"
)

// maxPipe is the most that the pipe of an ordinary user holds.
const maxPipe = 1 << 20

// ReadRest passes on what is left in a pipe, also after its deadline, in pieces of buf. A reader
// that was held up finds a dead process's last lines there. It never waits for more, and stops
// after as much as a pipe holds, since a descendant may go on writing.
func ReadRest(pipe *os.File, buf []byte, take func([]byte)) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return
	}
	for range maxPipe/len(buf) + 1 {
		n := 0
		err := raw.Control(func(fd uintptr) { n, _ = syscall.Read(int(fd), buf) })
		if err != nil || n <= 0 {
			return
		}
		take(buf[:n])
	}
}
