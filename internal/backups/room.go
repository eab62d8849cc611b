package backups

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// Old backups give way while less than a fifth of the disk is free, or less than maxReserve if that is smaller. That's
	// twice what the store of checkpoints leaves free, so on a shared disk they go before a call fails.
	reserveShare = 5
	maxReserve   = 1 << 30
	// A backup fails rather than take what the store of checkpoints leaves free. Where little is free anyway, it may
	// still take a tenth of that.
	floorShare = 10
	maxFloor   = 512 << 20
	// roomStep is how many bytes are written between two looks at the disk.
	roomStep = 256 << 10
)

// roomyWriter makes room for what it writes.
type roomyWriter struct {
	to       io.Writer
	schedule *Schedule
	floor    uint64
	left     int // bytes for which there was room at the last look
}

func (s *Schedule) newRoomyWriter(to io.Writer) *roomyWriter {
	free, size := s.Disk(s.Dir)
	floor := min(size/floorShare, maxFloor, free-free/floorShare)
	return &roomyWriter{to: to, schedule: s, floor: floor}
}

// Write implements io.Writer.
func (w *roomyWriter) Write(b []byte) (int, error) {
	if len(b) > w.left {
		w.left = max(len(b), roomStep)
		if err := w.schedule.makeRoom(uint64(w.left), w.floor); err != nil { //nolint:gosec // It's a length.
			return 0, err
		}
	}
	w.left -= len(b)
	return w.to.Write(b)
}

// makeRoom removes this node's oldest backups until the disk has its reserve after bytes more. Backups that are smaller
// together than the free space stay, since it's something else that fills the disk. It fails unless floor stays free.
func (s *Schedule) makeRoom(bytes, floor uint64) error {
	for {
		free, size := s.Disk(s.Dir)
		if size == 0 || free >= bytes+min(size/reserveShare, maxReserve) {
			return nil
		}
		oldest, together := s.dispensable()
		switch {
		case free >= bytes+max(floor, together):
			return nil
		case oldest == "":
			e := errdefs.New(errdefs.DiskFull, "the disk has no room for another backup beside the last one")
			e.Hint = "make room there, or set backup_dir to a larger disk or to a bucket"
			return e
		}
		if err := os.Remove(filepath.Join(s.Dir, oldest)); err != nil {
			return err
		}
		s.Log.Warn("an old backup was removed before backup_keep was reached, since the disk is almost full", "file", oldest)
	}
}

// dispensable returns the oldest of this node's backups that may go, and the size of them all. The newest complete
// backup stays, and so does the newest of all. Backups from the future don't count as the newest.
func (s *Schedule) dispensable() (oldest string, bytes uint64) {
	entries, _ := os.ReadDir(s.Dir) // Without them, none may go.
	hasComplete, hasAny := false, false
	for _, e := range slices.Backward(entries) {
		at, ours := s.timeOf(e.Name())
		info, err := e.Info()
		if !ours || err != nil {
			continue
		}
		isComplete := !strings.HasSuffix(e.Name(), PartialSuffix)
		if time.Since(at) >= 0 && (!hasAny || (isComplete && !hasComplete)) {
			hasAny, hasComplete = true, isComplete
			continue
		}
		oldest = e.Name()
		bytes += uint64(info.Size()) //nolint:gosec // It's a length.
	}
	if !hasAny { // A wrong clock must not cost the last backup.
		return "", 0
	}
	return oldest, bytes
}
