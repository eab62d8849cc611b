//go:build unix

package testpostgres

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/sleep"
)

// Two connections to the server are fewer than a node has, so its transactions change between them.
// By default PgBouncer leaves a server alone for 15 s after a failed login.
const poolerSettings = `[databases]
postgres = host=%[1]s port=%[2]s user=snakepit
[pgbouncer]
listen_addr = %[3]s
listen_port = %[4]s
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 2
server_round_robin = 1
server_login_retry = 1
`

// Pooler is a PgBouncer in transaction mode, with a folder of its own. It isn't safe for concurrent use.
type Pooler struct {
	program, dir, host, port string

	cmd *exec.Cmd // nil: it doesn't run
}

// StartPooler is OpenPooler for a test, and returns the pooler's URL. It skips the test if PgBouncer isn't installed.
func (s *Server) StartPooler(tb testing.TB) string {
	tb.Helper()
	p, err := s.OpenPooler(tb.Context())
	if errors.Is(err, ErrNotInstalled) {
		tb.Skip(err)
	}
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := p.Close(); err != nil {
			tb.Error(err)
		}
	})
	return p.URL()
}

// OpenPooler puts PgBouncer before the server, on a free port of the same address. It blocks as Up does. Errors: ErrNotInstalled.
func (s *Server) OpenPooler(ctx context.Context) (p *Pooler, err error) {
	p = &Pooler{host: s.host}
	if p.program, err = exec.LookPath("pgbouncer"); err != nil {
		return nil, fmt.Errorf("PgBouncer %w", ErrNotInstalled)
	}
	if p.port, err = freePort(ctx, p.host); err != nil {
		return nil, err
	}
	if p.dir, err = makeFolder(); err == nil {
		err = p.PointAt(s)
	}
	if err == nil {
		err = p.Up(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// URL is a value for the knob job_database.
func (p *Pooler) URL() string { return urlOf(p.host, p.port) }

// PointAt sends all further transactions to a server. Clients keep their connections. It doesn't wait for PgBouncer's reload.
func (p *Pooler) PointAt(s *Server) error {
	settings := fmt.Appendf(nil, poolerSettings, s.host, s.port, p.host, p.port)
	if err := os.WriteFile(p.settingsFile(), settings, 0o644); err != nil { //nolint:gosec // Another user reads it.
		return err
	}
	if p.cmd == nil {
		return nil
	}
	return p.cmd.Process.Signal(syscall.SIGHUP)
}

// Up starts PgBouncer, and blocks until it takes connections, for a minute at most. ctx bounds only that wait.
func (p *Pooler) Up(ctx context.Context) error {
	cmd := exec.CommandContext(context.WithoutCancel(ctx), p.program, p.settingsFile()) //nolint:gosec // It's PgBouncer.
	cmd.SysProcAttr = unprivileged()
	if err := cmd.Start(); err != nil {
		return err
	}
	p.cmd = cmd
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for sleep.For(ctx, 10*time.Millisecond) {
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(p.host, p.port)); err == nil {
			return conn.Close()
		}
	}
	return fmt.Errorf("wait for PgBouncer's port: %w", ctx.Err())
}

// Crash kills PgBouncer if it runs, and waits for its end.
func (p *Pooler) Crash() {
	if p.cmd == nil {
		return
	}
	_ = p.cmd.Process.Kill() // It may have ended.
	_ = p.cmd.Wait()         // It says that it was killed.
	p.cmd = nil
}

// Close ends PgBouncer, and removes its folder.
func (p *Pooler) Close() error {
	p.Crash()
	return os.RemoveAll(p.dir)
}

func (p *Pooler) settingsFile() string { return filepath.Join(p.dir, "pgbouncer.ini") }
