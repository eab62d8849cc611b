package boltfile

import (
	"errors"
	"fmt"
	"os"
)

// Reserve is room on the disk that an open bbolt file has to itself, so that bbolt can go on
// writing when the disk is full. It belongs to one goroutine at a time, and none of its
// methods may run beside a write of bbolt's.
type Reserve struct {
	file      *os.File // bbolt's own
	room      int64
	allocated int64 // every block before this offset is the file's
}

// NewReserve makes a reserve of room bytes in a file that bbolt has open. Nothing is reserved until Keep is
// called.
func NewReserve(file *os.File, room int64) *Reserve { return &Reserve{file: file, room: room} }

// Widen raises the reserve to room bytes if it's smaller. The next Keep asks the disk for them.
func (r *Reserve) Widen(room int64) { r.room = max(r.room, room) }

// Keep makes sure that bbolt can write the reserve's room without another block of the disk. It
// asks the disk for twice the room, and only when less than the room is left, so most calls read
// two pages and write nothing. Its errors are the operating system's: the file is as good as
// before, and may be written.
//
// Pages that bbolt has free are no part of the reserve: what's larger than a page needs several
// in a row, and may find none.
func (r *Reserve) Keep() error {
	st, err := r.file.Stat()
	if err != nil {
		return err
	}
	m, err := readMeta(r.file, st.Size())
	if err != nil {
		return fmt.Errorf("%s: %w", r.file.Name(), err)
	}
	used := int64(m.end) * int64(m.pageSize) //nolint:gosec // an offset in a file that exists
	if r.allocated >= used+r.room {
		return nil
	}
	next := used + 2*r.room
	if err := allocate(r.file, min(used, st.Size()), next); err != nil {
		return err
	}
	if err := r.file.Sync(); err != nil { // its new size must outlast a loss of power
		return err
	}
	r.allocated = next
	return nil
}

// Settle must be called after a failed write of bbolt's, and before the next write. The operating system
// treats the pages that it couldn't write as written, while the disk has an older state. bbolt reads the
// newer state from memory, and would overwrite pages that the older state needs. So Settle writes the two
// meta pages again, which lead to all other pages. Until Settle succeeds, bbolt must not write.
func Settle(file *os.File) error {
	st, err := file.Stat()
	if err != nil {
		return err
	}
	m, err := readMeta(file, st.Size())
	if err != nil {
		return fmt.Errorf("%s: %w", file.Name(), err)
	}
	metas := make([]byte, 2*int(m.pageSize))
	if _, err := file.ReadAt(metas, 0); err != nil {
		return err
	}
	if _, err := file.WriteAt(metas, 0); err != nil {
		return err
	}
	return file.Sync()
}

// fill makes a file at least size bytes long by writing zeros behind its end.
func fill(file *os.File, size int64) error {
	st, err := file.Stat()
	if err != nil {
		return err
	}
	zeros := make([]byte, 64<<10)
	for at := st.Size(); at < size; at += int64(len(zeros)) {
		if _, err := file.WriteAt(zeros[:min(int64(len(zeros)), size-at)], at); err != nil {
			return errors.Join(err, file.Truncate(st.Size())) // half a reserve would take the last room from others
		}
	}
	return nil
}
