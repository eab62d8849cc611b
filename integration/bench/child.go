package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// turn is the request to a child process of the benchmark for one measurement.
type turn struct {
	Workload string
	Length   time.Duration
}

// startChild starts the benchmark executable bench as a child process, and returns a system that takes its measurements
// there. bench may be built from a release's code.
func (s *systems) startChild(ctx context.Context, bench, name string, flags ...string) (system, error) {
	args := []string{"--child", name, "--python", s.python}
	for _, knob := range s.set {
		args = append(args, "--set", knob)
	}
	p, err := s.process(ctx, bench, append(args, flags...)...)
	if err != nil {
		return nil, err
	}
	return func(_ context.Context, w workload, d time.Duration) (figures, error) {
		request, _ := json.Marshal(turn{w.Name, d}) // encoding a string and a number can't fail
		return p.measure(string(request))
	}, nil
}

// runAsChild is the main loop of a child process. It reads requests for measurements from standard input, and writes the
// figures of each to standard output, until the input ends.
func runAsChild(ctx context.Context, o options) error {
	all, err := newSystems(o)
	if err != nil {
		return err
	}
	defer all.close()
	if _, err := fmt.Fprintln(os.Stdout, "ready"); err != nil {
		return err
	}
	for turns := json.NewDecoder(os.Stdin); ; {
		var t turn
		if err := turns.Decode(&t); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		f, err := all.take(ctx, t)
		if err != nil {
			return err
		}
		if err := json.NewEncoder(os.Stdout).Encode(f); err != nil {
			return err
		}
	}
}

func (s *systems) take(ctx context.Context, t turn) (figures, error) {
	w, err := findWorkload(t.Workload)
	if err != nil {
		return figures{}, err
	}
	w.planted = s.plant
	run, err := s.started(ctx, s.child, w)
	if err != nil {
		return figures{}, err
	}
	return run(ctx, w, t.Length)
}
