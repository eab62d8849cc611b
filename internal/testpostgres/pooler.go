//go:build unix

package testpostgres

import (
	"context"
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
const poolerSettings = `[databases]
postgres = host=%[1]s port=%[2]s user=snakepit
[pgbouncer]
listen_addr = %[1]s
listen_port = %[3]s
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 2
server_round_robin = 1
`

// StartPooler puts PgBouncer in transaction mode before the server, and returns its URL. It skips the test if that isn't installed.
func (s *Server) StartPooler(tb testing.TB) string {
	tb.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		tb.Skip("PgBouncer isn't installed")
	}
	pooler := Server{host: s.host}
	if pooler.port, err = freePort(tb.Context(), s.host); err != nil {
		tb.Fatal(err)
	}
	settings := filepath.Join(s.dir, "pgbouncer.ini")
	if err := os.WriteFile(settings, fmt.Appendf(nil, poolerSettings, s.host, s.port, pooler.port), 0o644); err != nil { //nolint:gosec // Another user reads it.
		tb.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(tb.Context()))
	cmd := exec.CommandContext(ctx, program, settings) //nolint:gosec // It's PgBouncer.
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	tb.Cleanup(func() {
		stop()
		_ = cmd.Wait() // It's killed.
	})
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	waiting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for sleep.For(waiting, 10*time.Millisecond) {
		if conn, err := new(net.Dialer).DialContext(waiting, "tcp", net.JoinHostPort(s.host, pooler.port)); err == nil && conn.Close() == nil {
			return pooler.URL()
		}
	}
	tb.Fatal("PgBouncer doesn't listen")
	return ""
}
