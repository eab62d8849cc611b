package memorystore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// The store leaves a tenth of its disk free, or maxReserve if that is less. The registry's log needs it.
	reserveShare = 10
	maxReserve   = 512 << 20
	// loadWait bounds a write's wait for the index after a start. Until then the store doesn't know its size.
	loadWait = 2 * time.Second
)

// admit pins a manifest that is to be written, if the store and the disk have room for it. If they
// haven't, it collects and tries again. It returns the chunks that this node lacks.
func (s *Store) admit(ctx context.Context, m *manifest) ([]ref, error) {
	if err := s.disk.create(); err != nil { // The folder may have been removed under the running host.
		return nil, s.writeError(err)
	}
	return s.reserve(ctx, m, s.lacking)
}

// reserve is admit for a caller that sees to the folder. toWrite lists the chunks that need room.
func (s *Store) reserve(ctx context.Context, m *manifest, toWrite func(*manifest) []ref) ([]ref, error) {
	s.awaitSize(ctx)
	lacking, _, err := s.tryAdmit(m, toWrite)
	if err == nil {
		return lacking, nil
	}
	var needed int64
	s.collectUntil(ctx, func() bool {
		lacking, needed, err = s.tryAdmit(m, toWrite)
		return err == nil
	})
	if err != nil {
		s.noteRefusal(needed)
	}
	return lacking, err
}

func (s *Store) awaitSize(ctx context.Context) {
	if s.cfg.Limit == 0 || isClosed(s.loaded) {
		return
	}
	select {
	case <-s.loaded:
	case <-time.After(loadWait):
	case <-ctx.Done():
	}
}

// tryAdmit also returns how many bytes the manifest needs.
func (s *Store) tryAdmit(m *manifest, toWrite func(*manifest) []ref) (lacking []ref, needed int64, err error) {
	if needed, ok := s.index.pin(m, s.cfg.Limit); !ok {
		return nil, needed, s.aboveLimit(needed)
	}
	lacking = toWrite(m)
	needed = blocksOf(len(m.encoded)) * blockSize
	for _, r := range lacking {
		needed += blocksOf(int(r.size)) * blockSize
	}
	if err := s.checkDisk(needed); err != nil {
		s.unpin(m.hash)
		return nil, needed, err
	}
	return lacking, needed, nil
}

func (s *Store) aboveLimit(needed int64) error {
	e := errdefs.New(errdefs.DiskFull, "a checkpoint needs %s more in %s, which has %s of at most %s",
		sizeText(needed), s.cfg.Dir, sizeText(s.index.usage().Bytes), sizeText(s.cfg.Limit))
	e.Hint = "close sessions that aren't needed, or raise max_memory_store"
	return e
}

// checkDisk refuses bytes that would take from the disk's reserve.
func (s *Store) checkDisk(needed int64) error {
	free, size := s.disk.space(s.cfg.Dir)
	reserve := min(size/reserveShare, maxReserve) + s.disk.journal.owed()
	if size == 0 || free-needed >= reserve {
		return nil
	}
	e := errdefs.New(errdefs.DiskFull, "a checkpoint needs %s more in %s, whose disk has %s free and keeps %s for the host's other files",
		sizeText(needed), s.cfg.Dir, sizeText(free), sizeText(reserve))
	e.Hint = fullDiskHint
	return e
}

const fullDiskHint = "make room on that disk, or close sessions that aren't needed; max_memory_store limits how much of the disk their memory takes"

// diskError gives an error of the disk its reason. An error that has a reason stays as it is.
func (s *Store) diskError(err error) error {
	if _, hasReason := errors.AsType[*errdefs.Error](err); hasReason || err == nil {
		return err
	}
	if isDiskFull(err) {
		e := errdefs.Wrap(errdefs.DiskFull, err, "the memory of sessions in %s", s.cfg.Dir)
		e.Hint = fullDiskHint
		return e
	}
	e := errdefs.Wrap(errdefs.Internal, err, "the memory of sessions in %s", s.cfg.Dir)
	e.Hint = "look at that folder's permissions, and at its disk"
	return e
}

func sizeText(bytes int64) string {
	switch {
	case bytes >= 1<<30:
		return fmt.Sprintf("%.2f GiB", float64(bytes)/(1<<30))
	case bytes >= 1<<20:
		return fmt.Sprintf("%.2f MiB", float64(bytes)/(1<<20))
	default:
		return fmt.Sprintf("%d bytes", bytes)
	}
}
