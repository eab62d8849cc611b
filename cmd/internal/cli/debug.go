package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/cmd/internal/input"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/sockets"
)

// debugPdb is the value of --debug without a port.
const debugPdb = "pdb"

func addDebugFlag(cmd *cobra.Command, debug *string) {
	cmd.Flags().StringVar(debug, "debug", "", "at breakpoint(): pdb on this terminal, or debugpy with --debug=`PORT`")
	cmd.Flags().Lookup("debug").NoOptDefVal = debugPdb
	complete(cmd, "debug", cobra.NoFileCompletions)
}

// startDebugging gives the workers of a new host their debugger, and gives calls enough time
// to stand at a breakpoint.
func (p *program) startDebugging(ctx context.Context, debug string, l *backend.LaunchOptions, c *config.Config) (err error) {
	if debug == "" {
		return nil
	}
	// Unlike Config.Debugger, the flag also overrides a timeout_profile.
	for _, knob := range []string{"call_timeout", "stream_timeout"} {
		if !sets(c, knob) {
			l.Set = append(l.Set, knob+"=24h")
		}
	}
	if debug == debugPdb {
		p.terminal, l.Debugger, err = p.openDebugTerminal(ctx)
		return err
	}
	if port, err := strconv.ParseUint(debug, 10, 16); err != nil || port == 0 {
		return output.Usagef("--debug=%s: want a port, as in --debug=5678, or --debug alone", debug)
	}
	l.Debugger = debug
	if l.Logger != nil && !sets(c, "log_level") {
		l.Logger.SetLevel(hclog.Warn) // a warning says why no editor can attach
	}
	if l.Workers == 0 && !c.Multi {
		l.Workers = 1 // only one worker can listen on the port
	}
	_, err = fmt.Fprintf(p.stderr, "snakepit: an editor can attach at 127.0.0.1:%s, and a breakpoint() waits for one\n", debug)
	return err
}

// debugTerminal connects pdb in the workers to this terminal, one worker at a time.
type debugTerminal struct {
	dir     string
	stop    context.CancelFunc
	serving sync.WaitGroup
}

func (p *program) openDebugTerminal(ctx context.Context) (t *debugTerminal, socket string, err error) {
	t = &debugTerminal{}
	if t.dir, err = sockets.MkdirTemp("pdb", len("s")); err != nil {
		return nil, "", err
	}
	socket = filepath.Join(t.dir, "s")
	l, err := new(net.ListenConfig).Listen(ctx, "unix", socket)
	if err != nil {
		return nil, "", errors.Join(fmt.Errorf("--debug: %w", err), os.Remove(t.dir))
	}
	ctx, t.stop = context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = l.Close() }) // ends the loop
	t.serving.Go(func() {
		typed := bufio.NewReader(p.stdin)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			relayPdb(ctx, conn, typed, p.stderr)
		}
	})
	return t, socket, nil
}

// relayPdb shows what pdb writes, and answers each NUL with a typed line. When the input ends, pdb
// quits.
func relayPdb(ctx context.Context, conn net.Conn, typed *bufio.Reader, out io.Writer) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // pdb then reads EOF
	said := bufio.NewReader(conn)
	for {
		text, readErr := said.ReadString(0)
		printErr := printLines(out, strings.TrimSuffix(text, "\x00"))
		if readErr != nil || printErr != nil {
			return
		}
		line, err := input.Read(ctx, func() (string, error) { return typed.ReadString('\n') })
		if err != nil {
			line = "quit\n"
		}
		_, _ = io.WriteString(conn, line) // the next read fails too
	}
}

// close does nothing for a nil terminal.
func (t *debugTerminal) close() {
	if t != nil {
		t.stop()
		t.serving.Wait()
		_ = os.RemoveAll(t.dir) // a temporary folder
	}
}
