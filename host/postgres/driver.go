package postgres

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/riverqueue/river/riverdriver/riverdatabasesql"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/riverstore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// connections is the size of each of a node's two pools. Readers can't keep a write waiting.
	connections    = 4
	connectTimeout = 5 * time.Second
	codeDiskFull   = "53100"
)

// Driver returns the value for embed.Config.Jobs.
func Driver() jobstore.Driver { return driver{} }

type driver struct{}

// Check implements jobstore.Driver.
func (driver) Check(job jobstore.New) error { return riverstore.Check(job) }

// Open implements jobstore.Driver.
func (driver) Open(ctx context.Context, cfg jobstore.Config) (jobstore.Store, error) {
	if cfg.URL == "" {
		return nil, refuseURL("this program has only the driver for PostgreSQL, and job_database isn't set")
	}
	conn, err := pgx.ParseConfig(cfg.URL)
	if err != nil { // Its text may quote the password.
		return nil, refuseURL("job_database is no URL of PostgreSQL, or names a file that can't be read")
	}
	conn.ConnectTimeout = cmp.Or(conn.ConnectTimeout, connectTimeout)
	conn.RuntimeParams["application_name"] = cmp.Or(conn.RuntimeParams["application_name"], "snakepit")
	db := riverstore.Database{Writer: stdlib.OpenDB(*conn), Reader: stdlib.OpenDB(*conn), IsShared: true, IsFull: isFull}
	db.Writer.SetMaxOpenConns(connections)
	db.Writer.SetMaxIdleConns(connections)
	db.Reader.SetMaxOpenConns(connections)
	db.Reader.SetMaxIdleConns(connections)
	db.River = riverdatabasesql.New(db.Writer)
	return riverstore.Open(ctx, db, cfg)
}

func refuseURL(why string) error {
	e := errdefs.New(errdefs.InvalidConfig, "%s", why)
	e.Path, e.Hint = "job_database", "set the knob job_database to postgres://USER:PASSWORD@HOST/DATABASE"
	return e
}

func isFull(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == codeDiskFull
}
