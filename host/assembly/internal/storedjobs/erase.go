package storedjobs

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/internal/jobstore"
)

// EraseSession cancels a session's jobs, waits until they have ended, and deletes them all. It checks no rights.
func (l *Layer) EraseSession(ctx context.Context, session string) error {
	store, err := l.existing(ctx)
	if store == nil {
		return err
	}
	return store.EraseSession(ctx, session)
}

// Scrub blocks until the data directory has no byte of the jobs that were deleted before the call.
func (l *Layer) Scrub(ctx context.Context) error {
	if l.hasUnusedFile && l.hasFile() {
		return errors.New("this host doesn't use " + jobstore.File + ", and so can't delete jobs there; remove its folder")
	}
	store, err := l.existing(ctx)
	if store == nil {
		return err
	}
	return store.Scrub(ctx)
}
