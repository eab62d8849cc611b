package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/cmd/host/loadgen"
)

// system runs a workload for a time.
type system func(ctx context.Context, w workload, d time.Duration) (figures, error)

// systems starts each system at its first use, and ends them all.
type systems struct {
	options
	self    string // this program
	dir     string // for sockets and data
	running map[instance]system
	closers []func() error
}

// instance names a running system. Workloads share one unless they need other hosts.
type instance struct {
	system string
	slots  int
	only   string // the workload that has it to itself
}

func newSystems(o options) (*systems, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "bench")
	return &systems{options: o, self: self, dir: dir, running: map[instance]system{}}, err
}

func (s *systems) started(ctx context.Context, name string, w workload) (_ system, err error) {
	key := instance{system: name, slots: w.slots}
	if w.apart {
		key.only = w.Name
	}
	if s.running[key] == nil {
		s.running[key], err = s.start(ctx, name, w)
	}
	return s.running[key], err
}

func (s *systems) start(ctx context.Context, name string, w workload) (system, error) {
	switch name {
	case embedded, unobserved:
		if w.apart && s.child == "" {
			return s.startChild(ctx, s.self, name)
		}
		return s.startEmbedded(ctx, name, w)
	case inPlace:
		return s.startInPlace(ctx, w)
	case client:
		return s.startClient(ctx, w)
	case tcpClient:
		return s.startTCPClient(ctx, w)
	case cluster:
		return s.startCluster(ctx, w)
	case overHTTP:
		return s.startHTTP(ctx, w)
	case growingPool:
		return s.startGrowingPool(ctx)
	case framed:
		return s.startFramed(ctx)
	case grpcUnary, grpcOverTCP, grpcBidi:
		return s.startGRPC(ctx, name)
	case etcd:
		return s.startEtcd(ctx)
	case command:
		args := []string{"call", adapter, "echo_text", "data=x", "--set", "python=" + s.python}
		for _, knob := range s.set {
			args = append(args, "--set", knob)
		}
		return runsOf(s.program, args...), nil
	case bareImport:
		return runsOf(s.python, "-c", "import grpc, msgspec"), nil
	case fastAPI:
		return s.startFastAPI(ctx)
	}
	return s.startInPython(ctx, name)
}

func (s *systems) close() {
	for _, end := range slices.Backward(s.closers) {
		_ = end() // the figures stand
	}
	_ = os.RemoveAll(s.dir)
}

// process is a program that the benchmark has started.
type process struct {
	pid   int
	ready string // the first line that it has printed
	in    io.Writer
	out   *bufio.Reader
}

// process starts a program, and returns once that has printed a line.
func (s *systems) process(ctx context.Context, path string, args ...string) (*process, error) {
	ctx, stop := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, path, args...) //nolint:gosec // the user's own
	cmd.Stderr, cmd.WaitDelay = os.Stderr, time.Minute
	s.closers = append(s.closers, func() error { stop(); return cmd.Wait() })
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	cmd.Cancel = func() error { return errors.Join(cmd.Process.Signal(syscall.SIGTERM), in.Close()) }
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	lines := bufio.NewReader(out)
	ready, err := lines.ReadString('\n')
	if err != nil {
		return nil, fmt.Errorf("%s has ended before it was ready: %w", cmd, err)
	}
	return &process{cmd.Process.Pid, strings.TrimSpace(ready), in, lines}, nil
}

// measure sends a line to a process that measures itself, and reads the figures.
func (p *process) measure(request string) (f figures, _ error) {
	if _, err := fmt.Fprintln(p.in, request); err != nil {
		return f, err
	}
	line, err := p.out.ReadBytes('\n')
	if err != nil {
		return f, err
	}
	err = json.Unmarshal(line, &f)
	return f, err
}

// startInPython starts a system whose caller is Python too.
func (s *systems) startInPython(ctx context.Context, name string) (system, error) {
	p, err := s.process(ctx, s.python, folder+"executors.py", name, s.dir)
	return func(_ context.Context, w workload, d time.Duration) (figures, error) {
		return p.measure(fmt.Sprint(w.Size, w.Callers, w.Array, d.Seconds()))
	}, err
}

// runsOf measures a command from its start to its end.
func runsOf(path string, args ...string) system {
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		return timed(ctx, w, d, func(ctx context.Context, _ int) (int, error) { return 0, exec.CommandContext(ctx, path, args...).Run() }) //nolint:gosec // the user's own
	}
}

// timed measures an echo, which returns how many bytes have come back.
func timed(ctx context.Context, w workload, d time.Duration, echo func(ctx context.Context, caller int) (int, error)) (figures, error) {
	want := w.Size * max(w.chunks, 1)
	r := loadgen.Load{Callers: w.Callers, Duration: d}.Run(ctx, func(ctx context.Context, caller int) error {
		if w.planted && w.Callers == 1 {
			defer plantSlowdown(time.Now())
		}
		got, err := echo(ctx, caller)
		if err == nil && got != want {
			return fmt.Errorf("%d bytes came back, of %d", got, want)
		}
		return err
	})
	return figuresOf(r), r.Err
}

// plantSlowdown makes a call last a fifth longer, to show that the check sees that. It spins, since a sleep is too
// coarse. With many callers it would only shorten the queue, so their rates get no planted slowdown.
func plantSlowdown(began time.Time) {
	for end := time.Now().Add(time.Since(began) / 5); time.Now().Before(end); {
		continue
	}
}

func figuresOf(r loadgen.Result) figures {
	return figures{P50: r.Quantile(0.5).Seconds(), P99: r.Quantile(0.99).Seconds(), Rate: r.Rate()}
}

func (w workload) data() []byte {
	data := make([]byte, w.Size)
	_, _ = rand.Read(data) // never fails
	return data
}
