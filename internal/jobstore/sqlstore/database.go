package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strconv"
	"strings"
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
	// Cure says what to do about an error that waiting doesn't end; empty: it may pass. Nil: each may.
	Cure func(error) string
	// Shrink gives some of the room of deleted rows back to the disk; nil: the database sees to that.
	Shrink func(context.Context) error

	schema string // empty for SQLite
}

// queryer is a *sql.DB or a *sql.Tx.
type queryer interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// statements runs SQL that is written once for both databases: tables are snakepit.NAME, and parameters are ?.
type statements struct {
	on       queryer
	isShared bool
	schema   string
}

func (d *Database) reads() statements { return d.in(d.Reader) }

func (d *Database) in(on queryer) statements {
	return statements{on: on, isShared: d.IsShared, schema: d.schema}
}

// begin asks PostgreSQL for READ COMMITTED. With a stricter default, the snapshot would be older than the writers' lock.
func (d *Database) begin(ctx context.Context) (*sql.Tx, error) {
	if d.IsShared {
		return d.Writer.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
	}
	return d.Writer.BeginTx(ctx, nil)
}

func (d *Database) close() error { return errors.Join(d.Reader.Close(), d.Writer.Close()) }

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

func (s statements) exec(ctx context.Context, query string, args ...any) error {
	_, err := s.on.ExecContext(ctx, s.spell(query), args...)
	return err
}

// each calls scan for each row of a query.
func (s statements) each(ctx context.Context, scan func(*sql.Rows) error, query string, args ...any) error {
	rows, err := s.on.QueryContext(ctx, s.spell(query), args...)
	if err != nil {
		return err
	}
	defer rows.Close() //nolint:errcheck // Err has its error.
	for rows.Next() {
		if err := scan(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

// one scans a query's only row. Without a row, the targets keep their values.
func (s statements) one(ctx context.Context, targets []any, query string, args ...any) error {
	return s.each(ctx, func(rows *sql.Rows) error { return rows.Scan(targets...) }, query, args...)
}

// execRows runs a statement with a list of rows in place of its %s. It does nothing without rows.
func (s statements) execRows(ctx context.Context, query string, rows [][]any) error {
	rowsAtOnce := 8 // A connection keeps a prepared statement for each number of rows.
	if s.isShared { // Each statement takes a round trip.
		rowsAtOnce = 64
	}
	for some := range slices.Chunk(rows, rowsAtOnce) {
		list := strings.Repeat(","+placeholders(len(some[0])), len(some))[1:]
		if err := s.exec(ctx, strings.Replace(query, "%s", list, 1), slices.Concat(some...)...); err != nil {
			return err
		}
	}
	return nil
}

func (s statements) spell(query string) string {
	if !s.isShared {
		return strings.ReplaceAll(query, "snakepit.", "")
	}
	var numbered strings.Builder
	for i, part := range strings.Split(strings.ReplaceAll(query, "snakepit.", s.schema+"."), "?") {
		if i > 0 {
			numbered.WriteString("$" + strconv.Itoa(i))
		}
		numbered.WriteString(part)
	}
	return numbered.String()
}

func placeholders(n int) string { return "(" + strings.Repeat(",?", n)[1:] + ")" }

// listOf makes rows of one value, for IN (%s).
func listOf[T any](values []T) (rows [][]any) {
	for _, v := range values {
		rows = append(rows, []any{v})
	}
	return rows
}

func anyOf[T any](values []T) []any { return slices.Concat(listOf(values)...) }
