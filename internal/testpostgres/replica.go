//go:build unix

package testpostgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/snakepit-go/snakepit/internal/sleep"
)

// OpenReplica starts a synchronous replica on a free port of the same address, and blocks as Follow does. From then on a commit
// on either server waits until a replica has it.
func (s *Server) OpenReplica(ctx context.Context) (replica *Server, err error) {
	for _, statement := range []string{
		"ALTER SYSTEM SET synchronous_standby_names = '*'",
		"ALTER SYSTEM SET wal_retrieve_retry_interval = '100ms'", // By default a replica looks for a restarted primary every 5 s.
		"SELECT pg_reload_conf()",
	} {
		if _, err := s.Query(ctx, statement); err != nil {
			return nil, err
		}
	}
	replica = &Server{bin: s.bin, host: s.host, clock: s.clock}
	if replica.port, err = freePort(ctx, s.host); err != nil {
		return nil, err
	}
	if replica.dir, err = makeFolder(); err == nil {
		err = replica.Follow(ctx, s)
	}
	if err != nil {
		return nil, errors.Join(err, replica.Close(context.WithoutCancel(ctx)))
	}
	return replica, nil
}

// Follow replaces the data of a server that doesn't run by a copy of the primary's, and starts the server as its replica.
// It blocks as AwaitReplica does.
func (s *Server) Follow(ctx context.Context, primary *Server) error {
	old, err := os.ReadDir(s.dir)
	for _, entry := range old {
		err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir, entry.Name())))
	}
	if err != nil {
		return err
	}
	err = s.run(ctx, "pg_basebackup", "--dbname", primary.URL(), "--pgdata", s.dir, "--write-recovery-conf", "--checkpoint=fast", "--no-sync", "--no-manifest")
	if err != nil {
		return err
	}
	if err := s.Up(ctx); err != nil {
		return err
	}
	return primary.AwaitReplica(ctx)
}

// AwaitReplica blocks until a synchronous replica has all that the server has written so far, for a minute at most. After a
// restart, a server shows commits that its replica may still lack.
func (s *Server) AwaitReplica(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	written, err := s.Query(ctx, "SELECT pg_current_wal_flush_lsn()")
	if err != nil {
		return err
	}
	for {
		count, err := s.Query(ctx, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync' AND flush_lsn >= '"+written+"'")
		if err != nil || count != "0" {
			return err
		}
		if !sleep.For(ctx, 50*time.Millisecond) {
			return fmt.Errorf("wait for a synchronous replica: %w", ctx.Err())
		}
	}
}

// Promote makes a replica the primary, and blocks until it takes writes. Its commits wait until another server follows it.
func (s *Server) Promote(ctx context.Context) error {
	return s.run(ctx, "pg_ctl", "promote", "--wait")
}
