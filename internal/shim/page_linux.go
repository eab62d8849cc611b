package shim

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Slots is how many workers a shim can keep at once.
const Slots = 1 << 14

// line is the size of a cache line. The two words of a worker never share a cache line.
const line = 64

// page is the memory that host and shim share. For each worker it holds the host's mark and
// the shim's word that the lease has ended. Only the pages that are in use take memory.
type page struct {
	mem []byte
}

const pageBytes = Slots * 2 * line

// newPage makes a page and its descriptor.
func newPage() (*page, int, error) {
	fd, err := unix.MemfdCreate("snakepit-marks", unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		return nil, -1, fmt.Errorf("memfd_create: %w", err)
	}
	p, err := sealedPage(fd)
	if err != nil {
		_ = unix.Close(fd) // nothing was written
		return nil, -1, err
	}
	return p, fd, nil
}

func sealedPage(fd int) (*page, error) {
	if err := unix.Ftruncate(fd, pageBytes); err != nil {
		return nil, fmt.Errorf("ftruncate: %w", err)
	}
	// The seals prevent shrinking: a read beyond the file's end would be a SIGBUS.
	const seals = unix.F_SEAL_SHRINK | unix.F_SEAL_GROW | unix.F_SEAL_SEAL
	if _, err := unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, seals); err != nil {
		return nil, fmt.Errorf("seal: %w", err)
	}
	return openPage(fd)
}

// openPage maps the page behind a descriptor.
func openPage(fd int) (*page, error) {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return nil, err
	}
	if st.Size != pageBytes {
		return nil, fmt.Errorf("the page of memory shared with the shim has %d bytes, want %d", st.Size, pageBytes)
	}
	mem, err := unix.Mmap(fd, 0, pageBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("mmap: %w", err)
	}
	p := &page{mem}
	// A call may still hold a mark long after its shim has died, and the host would crash if the memory
	// were unmapped then. So it's unmapped only when the page is garbage.
	runtime.AddCleanup(p, func(mem []byte) { _ = unix.Munmap(mem) }, mem) // it was mapped by us
	return p, nil
}

// at is a worker's pair of words. It keeps the page mapped.
func (p *page) at(slot int) Mark {
	offset := slot * 2 * line
	return Mark{mark: p.word(offset), closed: p.word(offset + line), page: p}
}

func (p *page) word(at int) *atomic.Uint32 {
	return (*atomic.Uint32)(unsafe.Pointer(&p.mem[at])) //nolint:gosec // aligned: at is a multiple of a cache line
}
