package durability

import (
	"sync"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// maxUnrecorded bounds changes.patch, in bytes. Concurrent calls add to it while the registry writes.
const maxUnrecorded = 8 * checkpoint.MaxPatch

// changes follows a worker's checkpoints of one dict, which the worker numbers by a serial. It joins the patches that
// have arrived since the last checkpoint went to the registry. After any doubt it forgets them, and the worker's next
// checkpoint then builds on no earlier one.
type changes struct {
	mu       sync.Mutex // guards all below
	serial   uint64     // of the worker's latest checkpoint that has arrived
	isKnown  bool       // the record's checkpoint and patch give that checkpoint
	patch    checkpoint.Patch
	covers   uint64 // the progress.changes that it includes, if it has come with a result; else zero
	isUnread bool   // the worker has taken parts of the memory for unchanged without reading them
	isUpload bool   // a patch couldn't be stored, so the next checkpoint has to come over the socket
}

// base returns the serial of the checkpoint on which a patch may build; zero: there is none.
func (c *changes) base() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isKnown {
		return 0
	}
	return c.serial
}

// add takes a checkpoint that the worker has sent as a patch. It reports false if that doesn't build on the latest one.
func (c *changes) add(t *takenCheckpoint, covers uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.Serial <= c.serial {
		return false
	}
	next, earlier := checkpoint.Patch(t.Patch), c.patch
	fits := c.isKnown && t.Base == c.serial
	if t.Base == 0 {
		earlier, fits = checkpoint.NewPatch("", nil), next != ""
	}
	if len(next) > checkpoint.MaxPatch {
		next, fits = "", false
	}
	patch, err := earlier.Then(next)
	c.serial, c.covers, c.isUnread = t.Serial, covers, t.IsUnread
	c.patch, c.isKnown = patch, fits && err == nil && len(patch) <= maxUnrecorded
	if !c.isKnown {
		c.patch, c.covers = "", 0
	}
	return c.isKnown
}

// startFrom notes a checkpoint that the store has whole: one that the worker has loaded, or written to the socket. An
// earlier SDK gives no serial.
func (c *changes) startFrom(serial uint64, isUnread bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isKnown, c.serial = serial > c.serial, max(serial, c.serial)
	c.patch, c.covers, c.isUnread, c.isUpload = "", 0, isUnread, false
}

// take hands over the patch for the next write of the record, with the serial of the checkpoint that it gives.
func (c *changes) take() (_ checkpoint.Patch, serial uint64, isKnown bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	patch := c.patch
	c.patch, c.covers = "", 0
	return patch, c.serial, c.isKnown
}

// include reports whether checkpoints that have come with results include all the changes that p counts.
func (c *changes) include(p progress) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isKnown && c.covers != 0 && c.covers >= p.changes
}

// forget is called when the record may lack a checkpoint that has arrived.
func (c *changes) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isKnown, c.patch, c.covers = false, "", 0
}

// demandUpload makes needsUpload true until a checkpoint has come over the socket.
func (c *changes) demandUpload() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isUpload = true
}

func (c *changes) needsUpload() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isUpload
}

// needsReading reports whether the worker must read all of the memory once more before the dict leaves it.
func (c *changes) needsReading() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isUnread
}
