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

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/loadgen"
)

// system is a system under test, such as an embedded host or a gRPC server. Calling it runs the workload w for the
// duration d, and returns the measured figures.
type system func(ctx context.Context, w workload, d time.Duration) (figures, error)

// systems keeps the running systems under test. It starts each system at its first use, and its method close stops them
// all.
type systems struct {
	options
	self    string // the path of this executable
	dir     string // a temporary folder for sockets and data
	running map[instance]system
	closers []func() error

	behindDoors *servedHost        // the served host of doorStage or gapStage; nil until a door is started
	behindGaps  snakepit.Caller    // the embedded host of gapStage; nil until it's needed
	samples     map[string]*sample // by the name of their shape; nil until they're needed
}

// instance is the key of a running system. Workloads share a running system unless they need a different adapter, number of
// slots or durability, or hosts of their own.
type instance struct {
	system     string
	adapter    string
	slots      int
	durability string
	only       string // the name of the only workload that uses this instance; empty if the instance is shared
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
	key := instance{system: name, adapter: w.stage.adapter(), slots: w.slots, durability: w.durability}
	if w.apart {
		key.only = w.Name
	}
	if s.running[key] == nil {
		s.running[key], err = s.start(ctx, name, w)
	}
	return s.running[key], err
}

func (s *systems) start(ctx context.Context, name string, w workload) (system, error) {
	starts := map[stage]func(context.Context, string, workload) (system, error){
		doorStage: s.startDoor, shapeStage: s.startForShapes, gapStage: s.startForGaps, largeStage: s.startForLarge,
	}
	if start := starts[w.stage]; start != nil {
		return start(ctx, name, w)
	}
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
		_ = end() // an error here doesn't affect the results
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

// process starts a program, and returns once the program has printed its first line.
func (s *systems) process(ctx context.Context, path string, args ...string) (*process, error) {
	ctx, stop := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, path, args...) //nolint:gosec // the user has chosen the program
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

// measure sends a one-line request to a process that takes its own measurements, and returns the figures that it answers
// with.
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

// startInPython starts a system that is called from Python instead of Go, such as Ray. executors.py makes and measures the
// calls.
func (s *systems) startInPython(ctx context.Context, name string) (system, error) {
	p, err := s.process(ctx, s.python, folder+"executors.py", name, s.dir)
	return func(_ context.Context, w workload, d time.Duration) (figures, error) {
		return p.measure(fmt.Sprint(w.Size, w.Callers, w.Array, d.Seconds()))
	}, err
}

// runsOf returns a system in which each measured "call" is one run of a command, from its start to its exit.
func runsOf(path string, args ...string) system {
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		return timed(ctx, w, d, func(ctx context.Context, _ int) (int, error) { return 0, exec.CommandContext(ctx, path, args...).Run() }) //nolint:gosec // the user has chosen the program
	}
}

// timed has w.Callers callers call echo repeatedly for the duration d, and returns the figures. echo returns how many
// bytes have come back, and a wrong number is an error.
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

// plantSlowdown makes a call last a fifth longer, so that --plant can show that the check detects such a slowdown. It
// spins, since a sleep is too coarse. It's used only with a single caller: with many callers, the delay would only shorten
// the queue, and not lower the rate.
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
