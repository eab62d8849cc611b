package sqlstore

import (
	"context"
	"database/sql"
	"strconv"
	"strings"
)

// Statement is SQL with its arguments.
type Statement struct {
	Query string
	Args  []any
	Scan  func(Row) error // is called for each row of the result; nil: it has none
}

// Row is one row of a result.
type Row interface{ Scan(targets ...any) error }

// runner runs statements in their order. A statement that is queued has run when send returns, which may have its error.
type runner interface {
	queue(ctx context.Context, s Statement) error
	send(ctx context.Context) error
}

// statements runs SQL that is written once for both databases: tables are snakepit.NAME, and parameters are ?.
type statements struct {
	runner

	isShared bool
	schema   string
}

func (d *Database) reads() statements { return d.in(direct{d.Reader}) }

func (d *Database) in(on runner) statements {
	return statements{runner: on, isShared: d.IsShared, schema: d.schema}
}

func (s statements) exec(ctx context.Context, query string, args ...any) error {
	return s.eachLater(ctx, nil, query, args...)
}

// eachLater calls scan for each row of a query, at the next send at the latest.
func (s statements) eachLater(ctx context.Context, scan func(Row) error, query string, args ...any) error {
	return s.queue(ctx, Statement{s.spell(query), args, scan})
}

// each calls scan for each row of a query.
func (s statements) each(ctx context.Context, scan func(Row) error, query string, args ...any) error {
	if err := s.eachLater(ctx, scan, query, args...); err != nil {
		return err
	}
	return s.send(ctx)
}

// one scans a query's only row. Without a row, the targets keep their values.
func (s statements) one(ctx context.Context, targets []any, query string, args ...any) error {
	return s.each(ctx, into(targets...), query, args...)
}

func into(targets ...any) func(Row) error {
	return func(row Row) error { return row.Scan(targets...) }
}

func (s statements) spell(query string) string {
	if !s.isShared {
		return strings.ReplaceAll(strings.ReplaceAll(query, "snakepit.", ""), ` COLLATE "C"`, "") // SQLite compares bytes anyway.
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

// queryer is a *sql.DB or a *sql.Tx.
type queryer interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// direct runs each statement at once.
type direct struct{ on queryer }

func (d direct) queue(ctx context.Context, s Statement) error {
	if s.Scan == nil {
		_, err := d.on.ExecContext(ctx, s.Query, s.Args...)
		return err
	}
	rows, err := d.on.QueryContext(ctx, s.Query, s.Args...)
	if err != nil {
		return err
	}
	defer rows.Close() //nolint:errcheck // Err has its error.
	for rows.Next() {
		if err := s.Scan(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

func (direct) send(context.Context) error { return nil }
