package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Database is an open database. The store closes it.
type Database struct {
	Writer, Reader *sql.DB
	// IsShared is true for PostgreSQL, which several nodes use. Otherwise it's SQLite, and only this process has it open.
	IsShared bool
	// IsFull reports whether an error says that the database's disk is full.
	IsFull func(error) bool
	// IsDamaged reports whether an error says that the database's file is damaged; nil: none does.
	IsDamaged func(error) bool
	// WasLost says that SQLite's file was just made in the place of a lost one.
	WasLost bool
	// Cure says what to do about an error that waiting doesn't end; empty: it may pass. Nil: each may.
	Cure func(error) string
	// Shrink gives some of the room of deleted rows back to the disk; nil: the database sees to that.
	Shrink func(context.Context) error
	// Rewrite leaves no byte of a deleted row in the database's files; nil: those files aren't the host's.
	Rewrite func(context.Context) error
	// SendAll runs statements in one round trip, up to the first error. It's set for PostgreSQL.
	SendAll func(context.Context, *sql.Conn, []Statement) error

	schema string // empty for SQLite
}

// close waits for SQLite's connections, since the last one moves the write-ahead log into the file. A connection whose query or
// transaction was cancelled may outlive sql.DB.Close.
func (d *Database) close() (err error) {
	const mostWait, pause = 2 * time.Second, time.Millisecond
	for _, db := range []*sql.DB{d.Reader, d.Writer} {
		err = errors.Join(err, db.Close())
		for end := time.Now().Add(mostWait); !d.IsShared && db.Stats().OpenConnections > 0 && time.Now().Before(end); {
			time.Sleep(pause)
		}
	}
	return err
}

// explain gives an error of the database a reason. The host's own errors stay as they are.
func (d *Database) explain(err error) error {
	var own *errdefs.Error
	switch {
	case err == nil || errors.As(err, &own):
		return err
	case d.IsFull(err):
		e := errdefs.Wrap(errdefs.DiskFull, err, "the disk of the jobs' database is full")
		e.Hint = "make room there; the stored jobs are kept"
		return e
	case d.IsDamaged != nil && d.IsDamaged(err):
		return errDamagedFile(err.Error())
	case d.Cure != nil && d.Cure(err) != "":
		e := errdefs.New(errdefs.InvalidConfig, "the jobs' database refuses: %s", err.Error())
		e.Path, e.Hint = "job_database", d.Cure(err)
		return e
	}
	e := errdefs.New(errdefs.HostUnreachable, "the jobs' database can't be used: %s", err.Error())
	e.Hint = "try again; calls go on meanwhile, and the stored jobs are kept"
	e.RetryAfter = time.Second // It also tells clients that the host itself has answered.
	return e
}
