package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobstore/sqlstore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// With synchronous=NORMAL, a commit in the WAL isn't synced.
	writerOptions = "_txlock=immediate&_pragma=busy_timeout(10000)&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)&_pragma=journal_size_limit(8388608)"
	readerOptions = "mode=ro&_pragma=busy_timeout(10000)"
	readers       = 4
)

// Driver returns the value for embed.Config.Jobs.
func Driver() jobstore.Driver { return driver{} }

type driver struct{}

// Check implements jobstore.Driver.
func (driver) Check(job jobstore.New) error { return sqlstore.Check(job) }

// Open implements jobstore.Driver.
func (driver) Open(ctx context.Context, cfg jobstore.Config) (jobstore.Store, error) {
	if cfg.URL != "" {
		e := errdefs.New(errdefs.InvalidConfig, "job_database is set, and this program has only the driver for SQLite")
		e.Path, e.Hint = "job_database", "set Config.Jobs to postgres.Driver()"
		return nil, e
	}
	// Closing any descriptor of a file drops a process's POSIX locks on it. It's too late if the program has used SQLite already.
	_, _ = sqlite.OFDLocking(true)
	wasLost, err := ensureFile(ctx, cfg.Path)
	if err != nil {
		reason := errdefs.InvalidConfig
		if isFull(err) {
			reason = errdefs.DiskFull
		}
		return nil, errdefs.Wrap(reason, err, "make the store of jobs")
	}
	writer, err := open(cfg.Path, writerOptions, 1)
	if err != nil {
		return nil, err
	}
	reader, err := open(cfg.Path, readerOptions, readers)
	if err != nil {
		return nil, errors.Join(err, writer.Close())
	}
	db := sqlstore.Database{Writer: writer, Reader: reader, IsFull: isFull, IsDamaged: isDamaged, WasLost: wasLost}
	db.Shrink = func(ctx context.Context) error { return shrink(ctx, writer) }
	db.Rewrite = func(ctx context.Context) error { return rewrite(ctx, writer) }
	store, err := sqlstore.Open(ctx, db, cfg)
	if err != nil {
		return nil, err
	}
	if err := allowShrinking(ctx, writer); err != nil {
		cfg.Log.Warn("the store of jobs keeps its room until a start has space for a copy of it", "error", err)
	}
	return store, nil
}

func open(path, options string, connections int) (*sql.DB, error) {
	name := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/"), RawQuery: options}
	connector, err := sqlite.NewConnector(name.String())
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "open the store of jobs")
	}
	db := sql.OpenDB(keepingConnector{connector})
	db.SetMaxOpenConns(connections)
	db.SetMaxIdleConns(connections)
	return db, nil
}

func isFull(err error) bool {
	var e *sqlite.Error
	if errors.As(err, &e) {
		return e.Code() == sqlite3.SQLITE_FULL || e.Code() == sqlite3.SQLITE_IOERR_SHMSIZE
	}
	return errors.Is(err, syscall.ENOSPC)
}

func isDamaged(err error) bool {
	const primary = 0xff // An extended code has its kind in its lowest byte.
	e, ok := errors.AsType[*sqlite.Error](err)
	return ok && (e.Code()&primary == sqlite3.SQLITE_CORRUPT || e.Code()&primary == sqlite3.SQLITE_NOTADB)
}
