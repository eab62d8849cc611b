package sqlstore

import (
	"context"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// format is the number of the tables below, and of the JSON in detail and record. A store begins with it.
	format = 2
	// formatWithForms has the same tables. A store gets it with its first result that has a form for every reader.
	formatWithForms = 3
)

// The schemas that hold all tables on PostgreSQL. A role looks for its tables first in the schema with its own name, so a
// new store avoids the name of a role.
const (
	usualSchema = "snakepit"
	otherSchema = "snakepit_jobs"
)

// writerLock is the key of PostgreSQL's advisory lock that each writing transaction holds. It spells "snakepit".
const writerLock = "8317692675691145588"

// Each table has a key, which a publication needs for updates.
const tables = `
CREATE TABLE snakepit.store (format BIGINT PRIMARY KEY, owner TEXT NOT NULL, paused TEXT NOT NULL, set_back BIGINT NOT NULL);
CREATE TABLE snakepit.job (
	seq INTEGER PRIMARY KEY, id TEXT COLLATE "C" UNIQUE, owner TEXT NOT NULL, pool TEXT NOT NULL, party TEXT NOT NULL, line TEXT NOT NULL,
	state TEXT NOT NULL, at BIGINT NOT NULL, ready BIGINT NOT NULL, taken BIGINT NOT NULL, detail TEXT NOT NULL,
	tool TEXT NOT NULL DEFAULT '', parent BIGINT NOT NULL DEFAULT 0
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
CREATE TABLE snakepit.usage (owner TEXT PRIMARY KEY, jobs BIGINT NOT NULL, bytes BIGINT NOT NULL);` + historyTables

// historyTables have the attempts of a job that have failed, and the jobs that it needs.
const historyTables = `
CREATE INDEX job_by_tool ON snakepit.job (tool, state, at, seq);
CREATE TABLE snakepit.attempt (seq BIGINT NOT NULL, serial BIGINT NOT NULL, record BLOB NOT NULL, PRIMARY KEY (seq, serial));
CREATE TABLE snakepit.need (seq BIGINT NOT NULL, needed BIGINT NOT NULL, PRIMARY KEY (seq, needed));
CREATE INDEX need_by_needed ON snakepit.need (needed)`

const sharedTables = `
CREATE TABLE snakepit.node (id TEXT PRIMARY KEY, start TEXT NOT NULL, owner TEXT NOT NULL, seen TIMESTAMPTZ NOT NULL);
CREATE TABLE snakepit.inbox (
	seq BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, id TEXT NOT NULL, record BYTEA NOT NULL, unreadable BOOLEAN NOT NULL DEFAULT false
);
CREATE INDEX inbox_by_id ON snakepit.inbox (id);` + commitsTable

const commitsTable = `
CREATE TABLE IF NOT EXISTS snakepit.commits (node TEXT PRIMARY KEY, count BIGINT NOT NULL)`

// lockSchema lets nodes start together. A migration takes as long as it needs, but doesn't wait for a program's long
// transaction, since all others would wait behind it.
const lockSchema = `SELECT set_config('statement_timeout', '0', true), set_config('lock_timeout', '5s', true),
	set_config('idle_in_transaction_session_timeout', '5s', true), pg_advisory_xact_lock(` + writerLock + `)`

// openSchema makes the tables if they are missing, migrates those of format 1, and refuses those of a later format.
func (d *Database) openSchema(ctx context.Context, cfg jobstore.Config) error {
	bounded, cancel := context.WithTimeout(ctx, baseTimeout)
	defer cancel()
	found, err := d.readFormat(bounded, direct{d.Writer})
	if err != nil || found == format || found == formatWithForms {
		return err
	}
	tx, err := d.beginDirect(ctx)
	if err != nil {
		return err
	}
	defer tx.close(ctx)
	if d.IsShared {
		if err := d.in(tx).exec(bounded, lockSchema); err != nil {
			return err
		}
	}
	found, err = d.readFormat(bounded, tx)
	switch {
	case err != nil || found == format || found == formatWithForms:
		return err
	case found > format:
		return errLaterFormat(found)
	case found == 0:
		err = d.in(tx).makeTables(bounded, cfg.Owner)
	case !cfg.AllNodesAreCurrent():
		return errEarlierNodes()
	default:
		err = d.in(tx).migrate(ctx)
	}
	if err != nil {
		return err
	}
	return tx.commit(ctx)
}

// readFormat returns zero for a database without a store. On PostgreSQL it also chooses the schema.
func (d *Database) readFormat(ctx context.Context, on runner) (found int64, err error) {
	var exists bool
	if d.IsShared {
		const query = `SELECT coalesce(found, CASE WHEN to_regrole('` + usualSchema + `') IS NULL THEN '` + usualSchema + `' ELSE '` + otherSchema + `' END),
			found IS NOT NULL FROM (SELECT max(schemaname::text) AS found FROM pg_indexes
			WHERE schemaname IN ('` + usualSchema + `', '` + otherSchema + `') AND indexname = 'job_first_of_line') store`
		err = d.in(on).one(ctx, []any{&d.schema, &exists}, query)
	} else {
		err = d.in(on).one(ctx, []any{&exists}, "SELECT count(*) > 0 FROM sqlite_schema WHERE name = 'store'")
	}
	if err != nil || !exists {
		return 0, err
	}
	err = d.in(on).one(ctx, []any{&found}, "SELECT format FROM snakepit.store")
	return found, err
}

func (s statements) makeTables(ctx context.Context, owner string) error {
	all := tables
	if s.isShared {
		all += ";" + sharedTables
		if err := s.makeSchema(ctx); err != nil {
			return err
		}
	}
	if err := s.execAll(ctx, all); err != nil {
		return err
	}
	return s.exec(ctx, "INSERT INTO snakepit.store VALUES (?, ?, '', 0)", format, owner)
}

// makeSchema looks first, since IF NOT EXISTS needs a right that the owner of an existing schema may lack.
func (s statements) makeSchema(ctx context.Context) error {
	var found int
	err := s.one(ctx, []any{&found}, "SELECT count(*) FROM pg_namespace WHERE nspname = ?", s.schema)
	if err != nil || found > 0 {
		return err
	}
	return s.exec(ctx, "CREATE SCHEMA "+s.schema)
}

// execAll runs statements with SQLite's names of types.
func (s statements) execAll(ctx context.Context, all string) error {
	if s.isShared {
		all = strings.NewReplacer("BLOB", "BYTEA", "INTEGER", "BIGINT").Replace(all)
	}
	for statement := range strings.SplitSeq(all, ";") {
		if err := s.exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

func errLaterFormat(found int64) error {
	e := errdefs.New(errdefs.VersionMismatch, "the store of jobs has format %d, and this version reads %d; it's left as it is", found, formatWithForms)
	e.Hint = "run the version that has written it"
	return e
}

func errEarlierNodes() error {
	e := errdefs.New(errdefs.HostUnreachable, "this node uses the jobs once all nodes are upgraded; until then the others run them")
	e.Hint, e.RetryAfter = "repeat it after the upgrade; upgrade or remove each node that `snakepit cluster status` lists with an earlier version", time.Second
	return e
}
