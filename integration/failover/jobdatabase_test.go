//go:build integration && linux

package failover_test

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/snakepit-go/snakepit/internal/testpostgres"
)

// database is the name of the namespace of PostgreSQL, its replica and PgBouncer.
const database = "db"

// jobDatabase is the PostgreSQL of a site.
type jobDatabase struct {
	site    *site
	skew    time.Duration // by which its clock is ahead of the nodes'
	primary *testpostgres.Server
	replica *testpostgres.Server // nil: it has none
	pooler  *testpostgres.Pooler // nil: the nodes reach the primary directly
}

func startDatabase(s *site, skew time.Duration) *jobDatabase {
	s.t.Helper()
	s.lan.plug(database)
	db := &jobDatabase{site: s, skew: skew}
	db.do(func(ctx context.Context) (err error) {
		db.primary, err = testpostgres.OpenSkewed(ctx, s.lan.address(database), skew)
		return err
	})
	db.closeAtEnd(db.primary)
	return db
}

// startReplicatedDatabase starts a primary with a synchronous replica, behind PgBouncer.
func startReplicatedDatabase(s *site, skew time.Duration) *jobDatabase {
	s.t.Helper()
	db := startDatabase(s, skew)
	db.do(func(ctx context.Context) (err error) {
		db.replica, err = db.primary.OpenReplica(ctx)
		return err
	})
	db.closeAtEnd(db.replica)
	db.do(func(ctx context.Context) (err error) {
		db.pooler, err = db.primary.OpenPooler(ctx)
		return err
	})
	s.t.Cleanup(func() {
		if err := db.pooler.Close(); err != nil {
			s.t.Error(err)
		}
	})
	db.wantSkew()
	s.t.Logf("the database's clock is %s ahead", skew)
	return db
}

func (db *jobDatabase) closeAtEnd(server *testpostgres.Server) {
	t := db.site.t
	t.Cleanup(func() {
		if err := server.Close(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
}

// do runs a step in the database's namespace. An error ends the test.
func (db *jobDatabase) do(step func(context.Context) error) {
	t := db.site.t
	t.Helper()
	err := db.site.lan.inside(database, func() error { return step(t.Context()) })
	if errors.Is(err, testpostgres.ErrNotInstalled) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (db *jobDatabase) query(statement string) (rows string) {
	db.site.t.Helper()
	db.do(func(ctx context.Context) (err error) {
		rows, err = db.primary.Query(ctx, statement)
		return err
	})
	return rows
}

// promoteReplica replaces a primary that has crashed, which comes back as the new replica. Commits wait until it's back.
func (db *jobDatabase) promoteReplica() {
	db.site.t.Helper()
	db.primary, db.replica = db.replica, db.primary
	db.do(db.primary.Promote)
	db.do(func(context.Context) error { return db.pooler.PointAt(db.primary) })
	db.do(func(ctx context.Context) error { return db.replica.Follow(ctx, db.primary) })
	db.wantSkew()
}

// wantSkew is needed because a program also starts if its preloaded library can't be loaded.
func (db *jobDatabase) wantSkew() {
	db.site.t.Helper()
	seconds, err := strconv.ParseInt(db.query("SELECT extract(epoch FROM clock_timestamp())::bigint"), 10, 64)
	if ahead := time.Until(time.Unix(seconds, 0)); err != nil || (ahead-db.skew).Abs() > patience {
		db.site.t.Fatalf("the database's clock is %s ahead, want %s: %v", ahead, db.skew, err)
	}
}
