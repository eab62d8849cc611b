package lane

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/rawio"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// WriteWithFiles implements filePasser.
func (c *instantLocal) WriteWithFiles(frame *snakepitv1.Frame, files []*os.File) error {
	if err := c.encode([]*snakepitv1.Frame{frame}); err != nil {
		return err
	}
	fds := make([]int, len(files))
	for i, f := range files {
		fds[i] = int(f.Fd())
	}
	// Where descriptors are refused the frame goes without them, and the other side then doesn't
	// name their features. Any other error comes again at the write.
	n, _, _ := c.socket.WriteMsgUnix(c.out, unix.UnixRights(fds...), nil)
	if n == len(c.out) {
		return nil
	}
	_, err := c.conn.Write(c.out[max(n, 0):])
	return err
}

// readThrough implements filePasser.
func (c *instantLocal) readThrough(s *spool) {
	early, _ := c.in.Peek(c.in.Buffered())
	s.socket, s.setDeadline = c.reader, c.conn.SetReadDeadline
	s.received, s.given = uint64(len(early)), uint64(len(early))
	c.in.Reset(io.MultiReader(bytes.NewReader(bytes.Clone(early)), s))
}

// newSpool also returns a descriptor for the worker.
func newSpool() (*spool, *os.File, error) {
	file, err := newFixedFile("snakepit-spool", spoolBytes)
	if err != nil {
		return nil, nil, err
	}
	memory, err := unix.Mmap(int(file.Fd()), 0, spoolBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, nil, errors.Join(os.NewSyscallError("mmap", err), file.Close())
	}
	return &spool{memory: memory}, file, nil
}

// close comes after the last Read.
func (s *spool) close() { _ = unix.Munmap(s.memory) } // it's a whole mapping

// newFixedFile makes a file of zeros in memory, whose size nobody can change.
func newFixedFile(name string, size int) (*os.File, error) {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	file := os.NewFile(uintptr(fd), name)
	if _, err := file.Write(make([]byte, size)); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if err := addSeals(file, unix.F_SEAL_SHRINK|unix.F_SEAL_GROW); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// newMarks also returns a descriptor for the worker.
func newMarks() (*marks, []*os.File, error) {
	ours, err := newFixedFile("snakepit-marks", markCells*claimBytes)
	if err != nil {
		return nil, nil, err
	}
	theirs, err := unix.FcntlInt(ours.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, nil, errors.Join(os.NewSyscallError("fcntl", err), ours.Close())
	}
	return &marks{ours}, []*os.File{os.NewFile(uintptr(theirs), "marks")}, nil
}

// seal makes each later write of the worker fail.
func (m *marks) seal() error { return addSeals(m.file, unix.F_SEAL_WRITE) }

func addSeals(file *os.File, seals int) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	var refusal error
	err = raw.Control(func(fd uintptr) { _, refusal = unix.FcntlInt(fd, unix.F_ADD_SEALS, seals) })
	return errors.Join(err, os.NewSyscallError("fcntl", refusal))
}

// pipe is a descriptor that both reads and writes a pipe, and never blocks.
type pipe int

// newPipe also returns a reading end for the worker. The host's descriptor is opened anew, so
// that the worker can't make it block by changing the flags of its own.
func newPipe() (pipe, *os.File, error) {
	var ends [2]int
	if err := unix.Pipe2(ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
		return 0, nil, os.NewSyscallError("pipe2", err)
	}
	defer pipe(ends[1]).close()
	theirs := os.NewFile(uintptr(ends[0]), "claims")
	ours, err := unix.Open("/proc/self/fd/"+strconv.Itoa(ends[0]), unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return 0, nil, errors.Join(os.NewSyscallError("open", err), theirs.Close())
	}
	return pipe(ours), theirs, nil
}

// write drops what doesn't fit.
func (p pipe) write(data []byte) { _, _ = rawio.WriteNow(int(p), data) }

// read returns the part of into that it has filled.
func (p pipe) read(into []byte) []byte {
	n, _ := rawio.ReadNow(int(p), into) // the error is that it's empty
	return into[:max(n, 0)]
}

func (p pipe) close() { _ = unix.Close(int(p)) }
