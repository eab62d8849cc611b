package sqlstore

import (
	"context"
	"errors"
	"maps"
	"strings"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// checkedAtOpen is the size up to which SQLite's file is checked before it's used. A larger file is checked beside the first
// jobs, since a start or an upgrade would hold them up for too long.
const checkedAtOpen = 32 << 20

// checkSmallFile is checkFile for a file of at most checkedAtOpen.
func (s *store) checkSmallFile(ctx context.Context) error {
	var size int64
	err := s.db.reads().one(ctx, []any{&size}, "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size")
	if err != nil || size > checkedAtOpen {
		return err
	}
	s.isChecked = true
	return s.checkFile(ctx)
}

// checkFile finds the damage that no row's checksum shows: in the pages, and between the tables and their indexes.
func (s *store) checkFile(ctx context.Context) error {
	var found string
	if err := s.db.reads().one(ctx, []any{&found}, "PRAGMA integrity_check(1)"); err != nil || found == "ok" {
		return s.db.explain(err)
	}
	return errDamagedFile(strings.Join(strings.Fields(found), " "))
}

// finishCheck checks what the open has left out. Damage ends all use of the store.
func (s *store) finishCheck(ctx context.Context) {
	if !s.isChecked {
		if err := s.checkFile(ctx); errors.Is(err, jobstore.ErrDamaged) {
			s.noteTrouble(&s.census.damage, err)
			return
		}
	}
	var addsUp bool
	const query = `SELECT total(iif(owner = ?1, -jobs, jobs)) = 0 AND total(iif(owner = ?1, -bytes, bytes)) = 0 FROM snakepit.usage`
	if s.db.reads().one(ctx, []any{&addsUp}, query, allOwners) == nil && !addsUp {
		_ = s.write(ctx, &step{apply: recountUsage}) // The writer reports its trouble, and the next start tries again.
	}
}

// recountUsage replaces the table usage by the sums of the jobs' rows.
func recountUsage(ctx context.Context, c *change) error {
	if err := c.flush(ctx); err != nil {
		return err
	}
	sums := map[string]usage{}
	add := func(row Row) error {
		j, err := scanJob(row)
		sums[j.owner], sums[allOwners] = sums[j.owner].plus(j.usage()), sums[allOwners].plus(j.usage())
		return err
	}
	if err := c.each(ctx, add, "SELECT "+jobColumns+" FROM snakepit.job"); err != nil {
		return err
	}
	for owner := range c.usage {
		c.usage[owner] = usage{}
	}
	maps.Copy(c.usage, sums)
	for owner := range sums {
		c.unwritten.owners[owner] = true
	}
	return c.exec(ctx, "DELETE FROM snakepit.usage")
}

func errDamagedFile(finding string) error {
	e := errdefs.New(errdefs.Internal, "%s is damaged, and is left as it is: %s", jobstore.File, shorten(finding))
	e.Hint = "stop the host and restore a backup; or, to go on without these jobs, stop it, move the file's folder away, start it and run `snakepit jobs resume`"
	return e.Because(jobstore.ErrDamaged)
}
