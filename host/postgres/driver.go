package postgres

import (
	"cmp"
	"context"
	"database/sql"
	"maps"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobstore/sqlstore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// connections is the size of each of a node's two pools. Readers can't keep a write waiting.
	connections    = 4
	connectTimeout = 5 * time.Second
)

// Driver returns the value for embed.Config.Jobs.
func Driver() jobstore.Driver { return driver{} }

type driver struct{}

// Check implements jobstore.Driver.
func (driver) Check(job jobstore.New) error { return sqlstore.Check(job) }

// Open implements jobstore.Driver.
func (driver) Open(ctx context.Context, cfg jobstore.Config) (jobstore.Store, error) {
	if cfg.URL == "" {
		return nil, refuseURL("this program has only the driver for PostgreSQL, and job_database isn't set")
	}
	conn, err := pgx.ParseConfig(cfg.URL)
	if err != nil { // Its text may quote the password.
		return nil, refuseURL("job_database is no URL of PostgreSQL, or names a file that can't be read")
	}
	adjust(conn)
	db := sqlstore.Database{
		Writer: sql.OpenDB(newPreparingConnector(*conn)), Reader: stdlib.OpenDB(unprepared(*conn)),
		IsShared: true, IsFull: isFull, Cure: cureOf, SendAll: sendAll,
	}
	db.Writer.SetMaxOpenConns(connections)
	db.Writer.SetMaxIdleConns(connections)
	db.Reader.SetMaxOpenConns(connections)
	db.Reader.SetMaxIdleConns(connections)
	return sqlstore.Open(ctx, db, cfg)
}

// adjust lets the connections work with a server as it's found.
func adjust(conn *pgx.ConnConfig) {
	conn.ConnectTimeout = cmp.Or(conn.ConnectTimeout, connectTimeout)
	conn.RuntimeParams["application_name"] = cmp.Or(conn.RuntimeParams["application_name"], "snakepit")
	// A URL may have settings of pgxpool and of libpq, which pgx would send to the server.
	maps.DeleteFunc(conn.RuntimeParams, func(name, _ string) bool {
		return strings.HasPrefix(name, "pool_") || strings.HasPrefix(name, "keepalives")
	})
	// pgx refuses each query in a mode whose cache the URL has turned off.
	if conn.StatementCacheCapacity == 0 || conn.DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
		*conn = unprepared(*conn)
	}
	// After a failover, the name may lead to a replica for a while.
	if conn.ValidateConnect == nil {
		conn.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	staysOpen := conn.OnPgError
	conn.OnPgError = func(c *pgconn.PgConn, e *pgconn.PgError) bool { return e.Code != codeReadOnly && staysOpen(c, e) }
}

func refuseURL(why string) error {
	e := errdefs.New(errdefs.InvalidConfig, "%s", why)
	e.Path, e.Hint = "job_database", "set the knob job_database to postgres://USER:PASSWORD@HOST/DATABASE"
	return e
}
