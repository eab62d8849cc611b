package memorystore

import (
	"context"
	"errors"
	"io/fs"
)

// backlog is what earlier processes have left in the folder, as far as the index doesn't know it yet.
type backlog struct {
	unread []hash // manifests
	chunks []hash // the index holds them until each manifest is read, since an unread one may name them
}

// open makes or opens the folder, once. After an error, the next call tries again.
func (s *Store) open() error {
	if isClosed(s.opened) {
		return s.restoreFolders()
	}
	s.opening.Lock()
	defer s.opening.Unlock()
	if isClosed(s.opened) {
		return nil
	}
	if err := s.openFolder(); err != nil {
		return s.diskError(err)
	}
	close(s.opened)
	s.noteSmall()
	return nil
}

// restoreFolders makes again what a cleaner of the temporary folder has removed. A folder whose checkpoints
// must outlast the process isn't temporary, and its loss stays an error.
func (s *Store) restoreFolders() error {
	if s.cfg.Prepare == nil {
		return nil
	}
	err := s.cfg.Prepare()
	if err == nil && s.cfg.NoSync {
		err = s.disk.create()
	}
	if err != nil {
		return s.diskError(err)
	}
	return nil
}

// openIfExists is open for work that is no reason to make the folder.
func (s *Store) openIfExists() (isOpen bool, err error) {
	if !isClosed(s.opened) && !s.disk.exists() {
		return false, nil
	}
	err = s.open()
	return err == nil, err
}

func (s *Store) openFolder() error {
	if s.cfg.Prepare != nil {
		if err := s.cfg.Prepare(); err != nil {
			return err
		}
	}
	if err := s.disk.checkFormat(); err != nil {
		return err
	}
	if err := s.disk.create(); err != nil {
		return err
	}
	if err := s.disk.removeTemporary(); err != nil {
		s.log.Warn("temporary files of the last process stay until the next start", "error", err)
	}
	damaged, err := s.disk.journal.replay()
	if err != nil {
		return err
	}
	if damaged > 0 {
		s.log.Warn("records of the journal are damaged, or were cut short by a power loss", "file", s.disk.journal.path(), "records", damaged)
	}
	manifests, err := s.disk.list(manifestsFolder)
	if err != nil {
		return err
	}
	chunks, err := s.disk.list(chunksFolder)
	if err != nil {
		return err
	}
	s.index.hold(chunks)
	s.backlog = backlog{unread: manifests, chunks: chunks}
	return nil
}

// load adds the unread manifests to the index. It returns the error of one that stays unread.
func (s *Store) load(ctx context.Context) (failure error) {
	var unread []hash
	for _, h := range s.backlog.unread {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := s.loadManifest(h); err != nil {
			unread, failure = append(unread, h), err
		}
	}
	s.backlog.unread = unread
	s.hasUnread.Store(len(unread) > 0)
	if len(unread) == 0 {
		s.index.release(s.backlog.chunks)
		s.backlog.chunks = nil
	}
	return failure
}

func (s *Store) loadManifest(h hash) error {
	_, err := s.pinStored(h)
	switch {
	case err == nil:
		s.unpin(h)
	case errors.Is(err, errDamaged):
		s.log.Error("the manifest of a checkpoint is damaged; another node may have it", "file", s.disk.manifestPath(h))
		s.index.addDamaged(h)
	case errors.Is(err, errNewerFormat):
		return &fs.PathError{Op: "read", Path: s.disk.manifestPath(h), Err: err}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return nil
}

// pinStored reads a manifest from the disk, and pins it.
func (s *Store) pinStored(h hash) (*manifest, error) {
	m, err := s.disk.readManifest(h)
	if err != nil {
		return nil, err
	}
	const noLimit = 0 // the files are there already
	s.index.pin(m, noLimit)
	s.index.markStored(h)
	return m, nil
}

// unpin ends a pin. If the manifest has never got a file, unpin removes the chunks that only it named.
func (s *Store) unpin(h hash) {
	for _, chunk := range s.index.unpin(h) {
		if s.index.removeChunks(chunk) != nil {
			s.noteChange() // the collector tries again, and reports the error
		}
	}
}

// isLost reports whether the error of a read says that the file is missing or damaged, which won't pass.
func isLost(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, errDamaged) }
