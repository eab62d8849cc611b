//go:build unix

// Package testpostgres runs a real PostgreSQL for our own tests and benchmarks.
package testpostgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// nobody is the user of a server that root starts, since PostgreSQL refuses to run as root.
const nobody = 65534

// ErrNotInstalled says that neither the PATH nor Debian's folders have a program or a library. Its wrapper names which.
var ErrNotInstalled = errors.New("isn't installed")

// Server is a PostgreSQL with a folder of its own. It trusts each client that reaches its address.
type Server struct {
	bin, dir, host, port string

	clock []string // the variables that skew its clock
}

// Start is Open on loopback for a test, which it skips if PostgreSQL isn't installed.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s, err := Open(tb.Context(), "127.0.0.1")
	if errors.Is(err, ErrNotInstalled) {
		tb.Skip(err)
	}
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := s.Close(context.WithoutCancel(tb.Context())); err != nil {
			tb.Error(err)
		}
	})
	return s
}

// Open makes a database, and starts its server on a free port of a local address.
func Open(ctx context.Context, host string) (*Server, error) {
	return OpenSkewed(ctx, host, 0)
}

// OpenSkewed is Open for a server whose clock is ahead of the machine's, or behind it, by whole seconds. So are the clocks of
// its replicas. Any skew but zero needs libfaketime.
func OpenSkewed(ctx context.Context, host string, ahead time.Duration) (*Server, error) {
	s := &Server{host: host}
	if ahead != 0 {
		libraries, _ := filepath.Glob("/usr/lib/*/faketime/libfaketime.so.1") // The pattern is right.
		if len(libraries) == 0 {
			return nil, fmt.Errorf("libfaketime %w", ErrNotInstalled)
		}
		s.clock = []string{"LD_PRELOAD=" + libraries[0], fmt.Sprintf("FAKETIME=%+.0f", ahead.Seconds()), "FAKETIME_DONT_FAKE_MONOTONIC=1", "NO_FAKE_STAT=1"}
	}
	if err := s.prepare(ctx); err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.dir))
	}
	if err := s.Up(ctx); err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.dir))
	}
	return s, nil
}

func (s *Server) prepare(ctx context.Context) (err error) {
	debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // The pattern is right.
	onPath, _ := exec.LookPath("initdb")
	initdb, err := filepath.EvalSymlinks(cmp.Or(append([]string{onPath}, append(debian, "initdb")...)...))
	if err != nil {
		return fmt.Errorf("PostgreSQL %w", ErrNotInstalled)
	}
	s.bin = filepath.Dir(initdb)
	if s.port, err = freePort(ctx, s.host); err != nil {
		return err
	}
	if s.dir, err = makeFolder(); err != nil {
		return err
	}
	if err := s.run(ctx, "initdb", "--no-sync", "--auth=trust", "--username=snakepit", "--encoding=UTF8", "--locale=C"); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.dir, "pg_hba.conf"), []byte("host all all all trust\nhost replication all all trust\n"), 0o600)
}

func makeFolder() (string, error) {
	dir, err := os.MkdirTemp("/tmp", "sp-postgres-") // Another user may have no way into the test's own folder.
	if err == nil && os.Geteuid() == 0 {
		err = os.Chown(dir, nobody, nobody)
	}
	return dir, err
}

func freePort(ctx context.Context, host string) (string, error) {
	free, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return "", err
	}
	_, port, _ := net.SplitHostPort(free.Addr().String())
	return port, free.Close()
}

// URL is a value for the knob job_database.
func (s *Server) URL() string { return urlOf(s.host, s.port) }

func urlOf(host, port string) string {
	return "postgres://snakepit@" + net.JoinHostPort(host, port) + "/postgres?sslmode=disable"
}

// Query runs a statement by psql, which shares the caller's network namespace. It returns the rows as lines of text.
func (s *Server) Query(ctx context.Context, statement string) (string, error) {
	out, err := s.command(ctx, "psql", "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--command", statement, s.URL()).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", statement, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// Up starts the server, and blocks until it takes connections.
func (s *Server) Up(ctx context.Context) error {
	options := "-c unix_socket_directories= -c listen_addresses=" + s.host + " -c port=" + s.port
	cmd := s.command(ctx, "pg_ctl", "start", "--wait", "--log", filepath.Join(s.dir, "log"), "--options", options)
	cmd.Env = append(cmd.Env, s.clock...)
	return runToEnd(cmd)
}

// Crash ends the server without a checkpoint, so that Up has to recover.
func (s *Server) Crash(ctx context.Context) error {
	return s.run(ctx, "pg_ctl", "stop", "--wait", "--mode", "immediate")
}

// Close ends the server if it runs, and removes its folder.
func (s *Server) Close(ctx context.Context) (err error) {
	if _, statErr := os.Stat(filepath.Join(s.dir, "postmaster.pid")); statErr == nil {
		err = s.Crash(ctx)
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}

func (s *Server) run(ctx context.Context, program string, args ...string) error {
	return runToEnd(s.command(ctx, program, args...))
}

func (s *Server) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(s.bin, program), args...) //nolint:gosec // It's one of PostgreSQL's.
	cmd.Dir, cmd.Env, cmd.SysProcAttr = s.dir, []string{"PGDATA=" + s.dir, "PGCTLTIMEOUT=120"}, unprivileged()
	return cmd
}

func runToEnd(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", filepath.Base(cmd.Path), err, out)
	}
	return nil
}

// unprivileged makes a child of root run as nobody. It returns nil for any other user.
func unprivileged() *syscall.SysProcAttr {
	if os.Geteuid() != 0 {
		return nil
	}
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
}
