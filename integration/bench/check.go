package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/cmd/host/output"
	"github.com/snakepit-go/snakepit/integration/internal/release"
)

const (
	checkRounds = 20
	// checkTurn is short, so that both sides meet the machine at the same speed.
	checkTurn   = 50 * time.Millisecond
	checkWarmUp = 100 * time.Millisecond
	checkPairs  = 6 // of turns, for a figure in a round
	startPairs  = 2 // the same for a start, which outlasts a turn
)

// comparison is a figure of `make bench-check`.
type comparison struct {
	name, system, workload string
	ratios                 []float64 // for each round, today's cost divided by the release's
}

// comparisons that follow each other on one system share its hosts within a round. Those that leave work in
// the background come last.
func comparisons() []*comparison {
	return []*comparison{
		{name: "a small call, embedded", system: embedded, workload: small},
		{name: "a stream of 1,000 chunks", system: embedded, workload: chunks},
		{name: "calls of 64 callers", system: embedded, workload: crowded},
		{name: "calls of 64 sessions", system: embedded, workload: inSessions},
		{name: "changes of memory", system: embedded, workload: memoryChanges},
		{name: "a small call by a client", system: client, workload: small},
		{name: "1 MiB by a client", system: client, workload: megabyte},
		{name: "writes of state", system: client, workload: stateWrites},
		{name: "HTTP requests", system: overHTTP, workload: json32},
		{name: "a cold call", system: command, workload: cold},
		{name: "a worker's start", system: growingPool, workload: oneMoreWorker},
	}
}

// check compares the working tree with the last release.
func check(ctx context.Context, o options) error {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return err
	}
	all := slices.DeleteFunc(comparisons(), func(c *comparison) bool { return !only.MatchString(c.name) })
	if len(all) == 0 {
		return fmt.Errorf("no figure of the check matches %q", o.only)
	}
	sides, err := buildSides(ctx, o)
	if err != nil {
		return err
	}
	err = measureUntilClear(all, o.rounds, func(round int, open []*comparison) error {
		fmt.Fprintf(os.Stderr, "round %d: %d figures beside release %s\n", round+1, len(open), release.Newest())
		return measureRound(ctx, o, sides, round, open)
	})
	if err != nil {
		return err
	}
	return judge(os.Stdout, all)
}

// measureUntilClear gives all figures their rounds, and then as many again to those that are too noisy.
func measureUntilClear(all []*comparison, rounds int, measure func(round int, open []*comparison) error) error {
	open := slices.Clone(all)
	for look := 0; look < looks && len(open) > 0; look++ {
		for round := range rounds {
			if err := measure(look*rounds+round, open); err != nil {
				return err
			}
		}
		open = slices.DeleteFunc(open, func(c *comparison) bool { return estimate(c.ratios, len(all)).verdict() != tooNoisy })
	}
	return nil
}

// measureRound has new processes: two hosts of the same code differ for as long as they run, so rounds on the
// same hosts wouldn't be independent. Only one system runs at a time.
func measureRound(ctx context.Context, o options, sides [2]side, round int, open []*comparison) error {
	for len(open) > 0 {
		shared := 1
		for shared < len(open) && open[shared].system == open[0].system {
			shared++
		}
		if err := measureOnNewHosts(ctx, o, sides, round%2, open[:shared]); err != nil {
			return err
		}
		open = open[shared:]
	}
	return nil
}

// measureOnNewHosts adds a round to comparisons of one system. first is the side that starts and takes its turn first.
func measureOnNewHosts(ctx context.Context, o options, sides [2]side, first int, all []*comparison) error {
	hosts, err := newSystems(o)
	if err != nil {
		return err
	}
	defer hosts.close()
	var running [2]system
	for _, i := range []int{first, 1 - first} {
		if running[i], err = hosts.startChild(ctx, sides[i].bench, all[0].system, sides[i].flags()...); err != nil {
			return err
		}
	}
	for _, c := range all {
		if err := c.measure(ctx, running, first); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	return nil
}

// measure adds a round: the geometric mean of pairs of turns. Their order is ABBA, which cancels a steady drift.
func (c *comparison) measure(ctx context.Context, running [2]system, first int) error {
	w, err := findWorkload(c.workload)
	if err != nil {
		return err
	}
	pairs := startPairs
	if w.stage != coldStage {
		pairs = checkPairs
		if _, err := takeTurns(ctx, running, first, w, checkWarmUp); err != nil {
			return err
		}
	}
	var logSum float64
	for pair := range pairs {
		ratio, err := takeTurns(ctx, running, (first+pair)%2, w, checkTurn)
		if err != nil {
			return err
		}
		logSum += math.Log(ratio)
	}
	c.ratios = append(c.ratios, math.Exp(logSum/float64(pairs)))
	return nil
}

// takeTurns gives each side a turn, and returns today's cost divided by the release's. One caller's cost is the
// median time of a call, and that of many is the inverse of their rate.
func takeTurns(ctx context.Context, running [2]system, first int, w workload, d time.Duration) (float64, error) {
	var costs [2]float64
	for _, i := range []int{first, 1 - first} {
		f, err := turnWithACall(ctx, running[i], w, d)
		if err != nil {
			return 0, err
		}
		costs[i] = 1 / f.Rate
		if w.Callers == 1 {
			costs[i] = f.P50
		}
	}
	return costs[today] / costs[released], nil
}

// turnWithACall repeats a turn that has ended before its first call, as on a machine that has stalled.
func turnWithACall(ctx context.Context, run system, w workload, d time.Duration) (figures, error) {
	const tries = 3
	for range tries {
		if f, err := run(ctx, w, d); err != nil || f.Rate > 0 {
			return f, err
		}
	}
	return figures{}, fmt.Errorf("no call began in %d turns of %s: the machine is too busy", tries, d)
}

// judge prints the table, and fails unless every figure has passed.
func judge(w io.Writer, all []*comparison) error {
	table := [][]string{{"FIGURE", "ROUNDS", "TIME, TO THE RELEASE'S", "AT LEAST", "AT MOST", "VERDICT"}}
	names := map[verdict][]string{}
	for _, c := range all {
		s := estimate(c.ratios, len(all))
		names[s.verdict()] = append(names[s.verdict()], c.name)
		table = append(table, []string{
			c.name, fmt.Sprint(len(c.ratios)), fmt.Sprintf("%.2f", s.median), fmt.Sprintf("%.2f", s.low), fmt.Sprintf("%.2f", s.high), string(s.verdict()),
		})
	}
	err := output.Table(w, table)
	if len(names[worse]) > 0 {
		err = errors.Join(err, fmt.Errorf("slower than the last release: %s", strings.Join(names[worse], "; ")))
	}
	if len(names[tooNoisy]) > 0 {
		err = errors.Join(err, fmt.Errorf("too noisy to rule out a slowdown of a fifth, so repeat the check on a quiet machine: %s",
			strings.Join(names[tooNoisy], "; ")))
	}
	return err
}
