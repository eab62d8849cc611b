package arena

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
)

// alignment is what Arrow recommends for buffers, and more than any element needs.
const alignment = 64

// Arena is one mapped memfd. Its pages exist from their first use until Trim.
type Arena struct {
	loans allocator
	users atomic.Int64 // counts the views, plus one until Close; at zero the memory is unmapped

	mapped sync.RWMutex // held for reading while memory is copied, for writing while pages go
	memory []byte       // nil after Close

	growing  sync.Mutex // guards resident
	resident int        // the pages below this offset exist
}

// New makes an arena of at least size bytes. The file is for the other process; the caller
// closes it.
func New(size int) (*Arena, *os.File, error) {
	size = wholePages(size)
	file, memory, err := mapNew(size)
	if err != nil {
		return nil, nil, fmt.Errorf("set up a shared memory arena of %d bytes: %w", size, err)
	}
	return newArena(memory), file, nil
}

// Map maps the file of an arena of size bytes that another process has made. The caller closes the file.
func Map(file *os.File, size int) (*Arena, error) {
	memory, err := mapSealed(file, wholePages(size))
	if err != nil {
		return nil, fmt.Errorf("set up a shared memory arena of %d bytes: %w", size, err)
	}
	return newArena(memory), nil
}

func newArena(memory []byte) *Arena {
	a := &Arena{memory: memory, loans: allocator{size: len(memory)}}
	a.users.Store(1)
	return a
}

// Lend copies the parts of a message into the arena, where it stays until Free. It reports
// false when there is no room, and never waits for room. The second part, which is the first
// buffer of a value, is aligned for a reader in place.
func (a *Arena) Lend(parts ...[]byte) (offset int, ok bool) {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	a.mapped.RLock()
	defer a.mapped.RUnlock()
	if a.memory == nil || size == 0 {
		return 0, false
	}
	if len(parts) > 1 {
		// This padding makes the first part end at a multiple of alignment.
		offset = -len(parts[0]) & (alignment - 1)
	}
	loan, ok := a.loans.take(wholePages(offset + size))
	if !ok {
		return 0, false
	}
	offset += loan.start
	err := a.grow(loan.end)
	if err == nil {
		err = copyIn(a.memory[offset:], parts)
	}
	if err != nil {
		a.loans.free(loan.start)
		return 0, false
	}
	return offset, true
}

// Free takes back the loan at an offset. It doesn't block.
func (a *Arena) Free(offset int) {
	start := offset &^ (alignment - 1) // without the padding that Lend has put in front
	a.loans.free(start)
}

// View returns a message that the other process has lent, in place. The message stays mapped until
// done is called, which must happen exactly once. View fails for a place outside of the arena.
func (a *Arena) View(offset, length uint64) (message []byte, done func(), err error) {
	a.mapped.RLock()
	defer a.mapped.RUnlock()
	memory, size := a.memory, uint64(len(a.memory))
	if length == 0 || offset > size || length > size-offset {
		return nil, nil, fmt.Errorf("%d bytes at offset %d are outside the shared memory arena of %d bytes", length, offset, size)
	}
	a.users.Add(1)
	return memory[offset : offset+length : offset+length], func() { a.release(memory) }, nil
}

// Read returns a copy of the message that View would return.
func (a *Arena) Read(offset, length uint64) (message []byte, err error) {
	view, done, err := a.View(offset, length)
	if err != nil {
		return nil, err
	}
	defer done()
	return copyOut(view)
}

// Trim gives the pages behind the last loan back to the system, and reports whether nothing is lent.
func (a *Arena) Trim() (empty bool) {
	a.mapped.Lock()
	defer a.mapped.Unlock()
	end := a.loans.end()
	if end < a.resident {
		if err := discard(a.memory[end:a.resident]); err == nil {
			a.resident = end
		}
	}
	return end == 0
}

// Close unmaps the arena once its views are done. Lend, View and Read fail after it.
func (a *Arena) Close() {
	a.mapped.Lock()
	defer a.mapped.Unlock()
	if a.memory != nil {
		a.release(a.memory)
		a.memory, a.resident = nil, 0
	}
}

func (a *Arena) release(memory []byte) {
	if a.users.Add(-1) == 0 {
		unmap(memory)
	}
}

// grow makes the pages up to end, which is quicker than a fault for each page.
func (a *Arena) grow(end int) error {
	a.growing.Lock()
	defer a.growing.Unlock()
	if end <= a.resident {
		return nil
	}
	err := populate(a.memory[a.resident:end])
	a.resident = end // after an error too: Trim removes the pages that were made
	return err
}

func wholePages(size int) int {
	page := os.Getpagesize()
	return (size + page - 1) / page * page
}
