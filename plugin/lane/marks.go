package lane

import (
	"encoding/binary"
	"os"
)

// markCells is how many numbers the file of marks holds. Calls that far apart share a cell.
const markCells = 4096

// marks takes the place of claims for a worker that begins its calls in any order. It's a file in
// memory, to which the worker writes the number of a revocable call before it begins that call. After
// the host has sealed the file, the kernel refuses each write, so a call without a mark never runs.
type marks struct{ file *os.File }

// markTable is a copy of the file. Each cell has the highest number that has begun, among those that
// share the cell.
type markTable []byte

// read returns nil if the marks can't be read.
func (m *marks) read() markTable {
	table := make(markTable, markCells*claimBytes)
	if _, err := m.file.ReadAt(table, 0); err != nil {
		return nil
	}
	return table
}

func (m *marks) close() { _ = m.file.Close() } // a file in memory has nothing to flush

// lacks reports whether a call certainly hadn't begun when the table was read.
func (t markTable) lacks(c *outbound) bool {
	if t == nil || !c.revocable {
		return false
	}
	return binary.BigEndian.Uint64(t[cellOffset(c.id):]) < c.id
}

func cellOffset(id uint64) int64 { return int64(id/2%markCells) * claimBytes }

// takeUnmarked lets no further revocable call begin, and returns the numbers of those that haven't.
func (l *Lane) takeUnmarked() (ids []uint64) {
	if err := l.marks.seal(); err != nil {
		return nil // the calls count as calls that may have run
	}
	table := l.marks.read()
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, c := range l.calls {
		if table.lacks(c) {
			ids = append(ids, id)
		}
	}
	return ids
}

// RunsWantedCall reports whether the worker has begun a call that is still open and isn't cancelled.
// It needs no answer from the worker. It's false on a lane without marks.
func (l *Lane) RunsWantedCall() bool {
	if l.marks == nil {
		return false
	}
	table := l.marks.read()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.calls {
		if c.cause == nil && !isReserved(c.at.Tool) && !table.lacks(c) {
			return true
		}
	}
	return false
}

// IsWaiting reports whether the call still waits in its worker. It's false on a lane without marks.
func (c *Call) IsWaiting() bool {
	if c.lane.marks == nil || !c.isRevocable() {
		return false
	}
	var cell [claimBytes]byte
	_, err := c.lane.marks.file.ReadAt(cell[:], cellOffset(c.id))
	return err == nil && binary.BigEndian.Uint64(cell[:]) < c.id
}

func (c *Call) isRevocable() bool {
	c.lane.mu.Lock()
	defer c.lane.mu.Unlock()
	return !c.read.Load() && c.record.revocable
}
