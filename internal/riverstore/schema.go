package riverstore

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"

	"github.com/riverqueue/river/rivermigrate"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// format is the number of the tables below, of the JSON in detail and record, and of River's tables after riverVersion.
const (
	format       = 1
	riverVersion = 8
)

// writerLock is the key of PostgreSQL's advisory lock that each writing transaction holds. It spells "snakepit".
const writerLock = "8317692675691145588"

const tables = `
CREATE TABLE snakepit.store (format BIGINT NOT NULL, owner TEXT NOT NULL, paused TEXT NOT NULL);
CREATE TABLE snakepit.job (
	seq INTEGER PRIMARY KEY, id TEXT UNIQUE, owner TEXT NOT NULL, pool TEXT NOT NULL, party TEXT NOT NULL, line TEXT NOT NULL,
	state TEXT NOT NULL, at BIGINT NOT NULL, ready BIGINT NOT NULL, run BIGINT NOT NULL, detail TEXT NOT NULL
);
CREATE INDEX job_by_state ON snakepit.job (state, at, seq);
CREATE INDEX job_by_owner ON snakepit.job (owner, state, at, seq) WHERE owner <> '';
CREATE INDEX job_by_line ON snakepit.job (line, state, at, seq) WHERE line <> '';
CREATE INDEX job_first_of_line ON snakepit.job (line) WHERE line <> '' AND ready > 0;
CREATE INDEX job_by_party ON snakepit.job (pool, party, ready, seq) WHERE ready > 0;
CREATE TABLE snakepit.call (seq INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
CREATE TABLE snakepit.outcome (seq INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
CREATE TABLE snakepit.turn (pool TEXT NOT NULL, party TEXT NOT NULL, ready BIGINT NOT NULL, PRIMARY KEY (pool, party));
CREATE INDEX turn_by_time ON snakepit.turn (pool, ready);
CREATE TABLE snakepit.usage (owner TEXT PRIMARY KEY, jobs BIGINT NOT NULL, bytes BIGINT NOT NULL)`

const sharedTables = `
CREATE TABLE snakepit.node (id TEXT PRIMARY KEY, start TEXT NOT NULL, owner TEXT NOT NULL, seen TIMESTAMPTZ NOT NULL);
CREATE TABLE snakepit.inbox (seq BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, id TEXT NOT NULL, record BYTEA NOT NULL);
CREATE INDEX inbox_by_id ON snakepit.inbox (id)`

// openSchema makes the tables if they are missing, and refuses those of another format.
func (d Database) openSchema(ctx context.Context, owner string) error {
	if d.IsShared { // Nodes start together. River's migrations use other connections while this one has the lock.
		lock, err := d.Writer.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer rollBack(lock)
		if _, err := lock.ExecContext(ctx, "SELECT pg_advisory_xact_lock("+writerLock+")"); err != nil {
			return err
		}
	}
	found, err := d.readFormat(ctx)
	switch {
	case err != nil || found == format:
		return err
	case found == 0:
		return d.makeTables(ctx, owner)
	}
	e := errdefs.New(errdefs.VersionMismatch, "the store of jobs has format %d, and this version reads %d; it's left as it is", found, format)
	e.Hint = "run the version that has written it"
	return e
}

// readFormat returns zero for a database without a store.
func (d Database) readFormat(ctx context.Context) (found int64, err error) {
	query := "SELECT count(*) FROM sqlite_schema WHERE name = 'store'"
	if d.IsShared {
		query = "SELECT count(*) FROM pg_tables WHERE schemaname = '" + schemaName + "' AND tablename = 'store'"
	}
	if err := d.in(d.Writer).one(ctx, []any{&found}, query); err != nil || found == 0 {
		return 0, err
	}
	err = d.in(d.Writer).one(ctx, []any{&found}, "SELECT format FROM snakepit.store")
	return found, err
}

func (d Database) makeTables(ctx context.Context, owner string) error {
	all := tables
	if d.IsShared {
		all = strings.NewReplacer("BLOB", "BYTEA", "INTEGER", "BIGINT").Replace(tables) + ";" + sharedTables
		if err := d.makeSchema(ctx); err != nil {
			return err
		}
	}
	migrator, err := rivermigrate.New(d.River, &rivermigrate.Config{Schema: d.riverSchema(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	if _, err := migrator.Migrate(ctx, rivermigrate.DirectionUp, &rivermigrate.MigrateOpts{TargetVersion: riverVersion}); err != nil {
		return err
	}
	tx, err := d.Writer.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer rollBack(tx)
	for statement := range strings.SplitSeq(all, ";") {
		if err := d.in(tx).exec(ctx, statement); err != nil {
			return err
		}
	}
	if err := d.in(tx).exec(ctx, "INSERT INTO snakepit.store VALUES (?, ?, '')", format, owner); err != nil {
		return err
	}
	return tx.Commit()
}

// makeSchema looks first, since IF NOT EXISTS needs a right that the owner of an existing schema may lack.
func (d Database) makeSchema(ctx context.Context) error {
	var found int
	err := d.in(d.Writer).one(ctx, []any{&found}, "SELECT count(*) FROM pg_namespace WHERE nspname = ?", schemaName)
	if err != nil || found > 0 {
		return err
	}
	return d.in(d.Writer).exec(ctx, "CREATE SCHEMA "+schemaName)
}

func (d Database) riverSchema() string {
	if d.IsShared {
		return schemaName
	}
	return ""
}

func rollBack(tx *sql.Tx) { _ = tx.Rollback() } // It fails after a commit, and with a lost connection.
