package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/cmd/host/loadgen"
)

// system runs a workload for a time.
type system func(ctx context.Context, w workload, d time.Duration) (figures, error)

// systems starts each system at its first use, and ends them all.
type systems struct {
	options
	dir     string // for sockets and data
	running map[string]system
	closers []func() error
}

func newSystems(o options) (*systems, error) {
	dir, err := os.MkdirTemp("", "bench")
	return &systems{options: o, dir: dir, running: map[string]system{}}, err
}

func (s *systems) started(ctx context.Context, name string) (_ system, err error) {
	if s.running[name] == nil {
		s.running[name], err = map[string]func(context.Context, string) (system, error){
			embedded: s.startEmbedded, unobserved: s.startEmbedded, inPlace: s.startInPlace, client: s.startClient, framed: s.startFramed,
			grpcUnary: s.startGRPC, grpcBidi: s.startGRPC, processPool: s.startInPython, ray: s.startInPython,
		}[name](ctx, name)
	}
	return s.running[name], err
}

func (s *systems) close() {
	for _, end := range slices.Backward(s.closers) {
		_ = end() // the figures stand
	}
	_ = os.RemoveAll(s.dir)
}

// process starts a program, and returns once that has printed a line.
func (s *systems) process(ctx context.Context, path string, args ...string) (io.Writer, *bufio.Reader, error) {
	ctx, stop := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, path, args...) //nolint:gosec // the user's own
	cmd.Stderr, cmd.WaitDelay = os.Stderr, time.Minute
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	s.closers = append(s.closers, func() error { stop(); return cmd.Wait() })
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, nil, err
	}
	lines := bufio.NewReader(out)
	if _, err := lines.ReadString('\n'); err != nil {
		return nil, nil, fmt.Errorf("%s has ended before it was ready: %w", cmd, err)
	}
	return in, lines, nil
}

// startInPython starts a system whose caller is Python too, and measures itself.
func (s *systems) startInPython(ctx context.Context, name string) (system, error) {
	in, out, err := s.process(ctx, s.python, folder+"executors.py", name, s.dir)
	return func(_ context.Context, w workload, d time.Duration) (f figures, err error) {
		if _, err := fmt.Fprintln(in, w.Size, w.Callers, w.Array, d.Seconds()); err != nil {
			return f, err
		}
		line, err := out.ReadBytes('\n')
		if err != nil {
			return f, err
		}
		err = json.Unmarshal(line, &f)
		return f, err
	}, err
}

// timed measures an echo, which returns how many bytes have come back.
func timed(ctx context.Context, w workload, d time.Duration, echo func(ctx context.Context, caller int) (int, error)) (figures, error) {
	want := w.Size * max(w.chunks, 1)
	r := loadgen.Load{Callers: w.Callers, Duration: d}.Run(ctx, func(ctx context.Context, caller int) error {
		got, err := echo(ctx, caller)
		if err == nil && got != want {
			return fmt.Errorf("%d bytes came back, of %d", got, want)
		}
		return err
	})
	return figures{P50: r.Quantile(0.5).Seconds(), P99: r.Quantile(0.99).Seconds(), Rate: r.Rate()}, r.Err
}

func (w workload) data() []byte {
	data := make([]byte, w.Size)
	_, _ = rand.Read(data) // never fails
	return data
}
