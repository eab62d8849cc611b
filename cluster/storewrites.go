package cluster

import (
	"runtime"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// mustWrite returns only when do has succeeded. While the disk refuses the write, do is tried again.
// do must give the same result when it's done twice.
func (s *store) mustWrite(do func() error) {
	for {
		err := s.writeWithRoom(do)
		if err == nil {
			return
		}
		err = diskError("write", err)
		if s.raft.Load() == nil || !boltfile.Refused(err) {
			s.fail(err)
			runtime.Goexit()
		}
		s.health.refuse(err)
		select {
		case <-time.After(diskRetry):
		case <-s.ending:
			runtime.Goexit()
		}
	}
}

// writeWithRoom is write, except that after a refusal it wants the reserve back first.
// Otherwise a sole node would save a term, lead, fail to append, and begin again.
func (s *store) writeWithRoom(do func() error) error {
	if s.health.refused() != nil {
		if err := s.makeRoom(); err != nil {
			return err
		}
	}
	return s.write(do)
}

// write makes one change of the file. Afterwards it reserves room for the next changes.
func (s *store) write(do func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.settle(); err != nil {
		return err
	}
	if err := s.guarded(do); err != nil {
		s.unsettled = true
		return err
	}
	short := s.keepRoom()
	if short != nil && !boltfile.Refused(short) {
		return short // the file is damaged or closed, and more room wouldn't help
	}
	s.health.note(short)
	return nil
}

// makeRoom fills the reserve up if the disk has room again.
func (s *store) makeRoom() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.settle()
	if err == nil {
		err = s.keepRoom()
	}
	if s.health.refused() == nil { // only a write shows that writes succeed again
		s.health.note(err)
	}
	return err
}

// settle calls boltfile.Settle if a write has failed since the last such call. s.mu is held.
func (s *store) settle() error {
	if !s.unsettled {
		return nil
	}
	err := s.guarded(func() error { return boltfile.Settle(s.file) })
	s.unsettled = err != nil
	return err
}

// widenRoom makes the reserve large enough for the appends that will follow these entries.
func (s *store) widenRoom(logs []*raft.Log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range logs {
		s.room.Widen(logRoom + rewrites*int64(len(l.Data)))
	}
}

// keepRoom fills up the reserve for the log. s.mu is held.
func (s *store) keepRoom() error {
	return s.guarded(s.room.Keep)
}

// diskError returns the error for an operation that the disk refused, or for a file that can't be
// used.
func diskError(verb string, err error) error {
	if boltfile.Refused(err) {
		e := errdefs.Wrap(errdefs.DiskFull, err, "the registry can't %s its log", verb)
		e.Hint = "make room on the disk of the data directory, or see to that disk: the host goes on by itself, and nothing that was acknowledged is lost"
		return e
	}
	e := errdefs.Wrap(errdefs.Internal, err, "the registry can't %s its log", verb)
	e.Hint = "see to the disk, and start the host again"
	return e
}
