// Bench measures Snakepit beside other ways to call Python, for `make bench`. Each system under test has two Python
// processes that echo their input. The systems take turns in short measurements, so that a disturbance of the machine
// affects them all alike, and each figure is the median of several rounds. docs/performance.md describes the method.
//
// With --check it compares the working tree with the last release instead, for `make bench-check`.
//
// It runs on Linux, from the project's root.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/output"
)

const (
	workers = 2
	folder  = "integration/bench/"
	anyPort = "127.0.0.1:0"
)

type options struct {
	python, program, out, only, profile string
	child, etcd                         string
	set                                 []string
	rounds                              int
	each                                time.Duration
	check, plant, metrics, ray, mixed   bool
}

func main() {
	var o options
	pflag.StringVar(&o.python, "python", ".venv/bin/python", "the interpreter, with the SDK and requirements.txt")
	pflag.StringVar(&o.program, "program", "bin/snakepit", "the program for served hosts")
	pflag.StringVar(&o.out, "out", "", "write the figures to this `FILE` as JSON")
	pflag.StringVar(&o.only, "only", "", "measure only what matches this `REGEXP`: rows as in '64 callers/embedded', both sides of ratios as in 'ratio/(async|http)', or telemetry; with --check, names of figures")
	pflag.StringVar(&o.profile, "cpuprofile", "", "write a profile of this process to `FILE`")
	pflag.StringVar(&o.child, "child", "", "measure this `SYSTEM` for the benchmark that has started this one")
	pflag.StringArrayVar(&o.set, "set", nil, "a `KNOB=VALUE` of all hosts")
	pflag.IntVar(&o.rounds, "rounds", shrunk(9), fmt.Sprintf("measurements for each figure; %d with --check", checkRounds))
	pflag.DurationVar(&o.each, "each", 400*time.Millisecond, "the length of one measurement")
	pflag.BoolVar(&o.check, "check", false, "compare with the last release, and fail if a figure is worse")
	pflag.BoolVar(&o.plant, "plant", false, "with --check: make each call of a single caller a fifth slower on today's side")
	pflag.BoolVar(&o.metrics, "metrics", false, "print the figures as go test -bench does too")
	pflag.BoolVar(&o.ray, "ray", false, "measure Ray too")
	pflag.BoolVar(&o.mixed, "mixed", false, "measure only quick calls beside long ones, and print that as go test -bench does")
	pflag.StringVar(&o.etcd, "etcd", "", "measure durable calls too, beside this `PROGRAM`")
	pflag.Parse()
	if o.check && !pflag.CommandLine.Changed("rounds") {
		o.rounds = checkRounds
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// shrunk divides amount by SNAKEPIT_TEST_SHRINK, for a quick run. It duplicates program.Shrunk, whose package is only for
// tests.
func shrunk(amount int) int {
	divisor, _ := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_SHRINK")) // if the variable is unset, amount isn't reduced
	return max(1, amount/max(1, divisor))
}

func run(ctx context.Context, o options) error {
	if o.child != "" {
		return runAsChild(ctx, o)
	}
	// Let Python cache the SDK's bytecode, to keep the comparison fair. pip has compiled the packages that Snakepit is
	// compared with, but the SDK is an editable install, which is only compiled when it's imported.
	if err := os.Unsetenv("PYTHONDONTWRITEBYTECODE"); err != nil {
		return err
	}
	if o.rounds < 1 {
		return errors.New("--rounds must be at least 1")
	}
	if o.check {
		return check(ctx, o)
	}
	if o.mixed {
		return measureMixed(ctx, o)
	}
	r, err := newReport(o)
	if err != nil {
		return err
	}
	if o.profile != "" {
		stop, err := profile(o.profile)
		if err != nil {
			return err
		}
		defer stop()
	}
	if err := measureCalls(ctx, o, r.Rows); err != nil {
		return err
	}
	if o.only == "" {
		if r.Starts, err = measureStarts(ctx, o); err != nil {
			return err
		}
	}
	if o.only == "" || o.only == "telemetry" {
		if r.Telemetry, err = measureTelemetry(ctx, o); err != nil {
			return err
		}
	}
	return r.write(o)
}

func profile(path string) (stop func(), err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return nil, err
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	return func() { pprof.StopCPUProfile(); _ = file.Close() }, pprof.StartCPUProfile(file)
}

func measureCalls(ctx context.Context, o options, rows []*row) error {
	bar := output.NewProgressBar(os.Stderr)
	defer bar.End()
	progress := snakepit.Progress{Total: float64(o.rounds * len(rows))}
	onTurn := func(beginsRound bool) {
		if beginsRound || output.IsTerminal(os.Stderr) {
			bar.Show(progress)
		}
		progress.Done++
	}
	for s := range stages {
		own := slices.DeleteFunc(slices.Clone(rows), func(r *row) bool { return r.stage != s })
		if err := measureStage(ctx, o, own, onTurn); err != nil {
			return err
		}
	}
	return nil
}

func measureStage(ctx context.Context, o options, rows []*row, onTurn func(beginsRound bool)) error {
	all, err := newSystems(o)
	if err != nil {
		return err
	}
	defer all.close()
	for range o.rounds {
		for i, r := range rows {
			onTurn(i == 0)
			if err := r.measure(ctx, all, o.each); err != nil {
				return fmt.Errorf("%s, %s: %w", r.Name, r.System, err)
			}
		}
	}
	return nil
}
