package memorystore

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// scrubRate is how many bytes a scrub reads in a second.
	scrubRate = 8 << 20
	// scrubFileCost is the least that a file counts for, since a small file costs a seek too.
	scrubFileCost = 64 << 10
	// After a pass the scrub rests scrubRest times as long as the pass took, and at least scrubPause.
	scrubRest  = 9
	scrubPause = 30 * time.Second
)

// keepScrubbing reads all checkpoints of this node again and again, until ctx ends. So it finds damage while another node still
// has a good copy. An unused store has no timer.
func (s *Store) keepScrubbing(ctx context.Context) {
	select {
	case <-s.loaded:
	case <-ctx.Done():
	}
	for rest := scrubPause; sleep.For(ctx, rest); {
		began := time.Now()
		s.scrub(ctx)
		rest = max(scrubPause, scrubRest*time.Since(began))
	}
}

// scrub makes one pass. Its order is random, so that a node that restarts often reads all chunks too.
func (s *Store) scrub(ctx context.Context) {
	rows := s.cfg.Registry.Rows()
	intact := map[hash]bool{}
	for _, i := range rand.Perm(len(rows)) {
		row, isKept := s.keptHere(rows[i].Session)
		if isKept && !s.verify(ctx, row.Manifest, intact) && ctx.Err() == nil {
			s.mend(ctx, row.Session)
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// keptHere returns a session's present row, and whether this node is to have its checkpoint. The files of a lost
// checkpoint are read too, since an operator may have put them back.
func (s *Store) keptHere(id driver.SessionID) (checkpoint.Row, bool) {
	row, _ := s.cfg.Registry.Row(id)
	view := s.view()
	return row, !row.Manifest.IsZero() && (isRecordedAsLost(&row) || slices.Contains(view.recorded(&row), view.self))
}

// verify reads a checkpoint slowly, and reports whether it's whole. It skips the chunks in intact, and adds those that it
// has read. It takes no pin, which would keep an outdated checkpoint on the disk for as long as the read takes.
func (s *Store) verify(ctx context.Context, h hash, intact map[hash]bool) bool {
	m, err := s.disk.readManifest(h)
	if !paceScrub(ctx, 0) || err != nil {
		return false
	}
	isWhole := true
	for _, chunk := range m.distinct {
		if intact[chunk.hash] {
			continue
		}
		b, err := s.readChunk(chunk) // It marks a damaged chunk.
		b.free()
		intact[chunk.hash] = err == nil
		isWhole = isWhole && err == nil
		if !paceScrub(ctx, chunk.size) {
			return false
		}
	}
	return isWhole
}

// paceScrub waits for the time that a file of this size is given, and reports whether ctx has lasted.
func paceScrub(ctx context.Context, size uint32) bool {
	return sleep.For(ctx, time.Duration(max(size, scrubFileCost))*time.Second/scrubRate)
}

// mend fetches the missing and damaged files of a session's checkpoint, or records that no node has them.
func (s *Store) mend(ctx context.Context, id driver.SessionID) {
	row, isKept := s.keptHere(id)
	if !isKept || isRecordedAsLost(&row) || s.Has(row.Manifest) { // The checkpoint that was read may be outdated.
		return
	}
	g, view := group{row.Manifest, []*checkpoint.Row{&row}}, s.view()
	if len(view.members) == 1 {
		s.checkAlone(ctx, func(other *checkpoint.Row) bool { return other.Manifest == row.Manifest })
		return
	}
	err := (&copies{group: g, s: s, view: view}).copyHere(ctx)
	switch {
	case s.Has(row.Manifest):
		s.log.Warn("a damaged copy of a session's memory was repaired from another node", "session", id)
	case s.survey(ctx, g, view).isNowhere(err): // Only the fetch has shown the other nodes their own damage.
		s.recordLoss(ctx, g, err)
	case ctx.Err() == nil && s.isNamedBy(g):
		s.log.Error("a damaged copy of a session's memory can't be repaired yet", "session", id, "error", err)
	}
}
