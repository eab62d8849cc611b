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

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/internal/output"
)

const (
	checkRounds = 20
	// checkTurn is how long one side (the working tree or the release) is measured before the other side's turn. It's
	// short, so that the machine's speed changes little between the two.
	checkTurn   = 50 * time.Millisecond
	checkWarmUp = 100 * time.Millisecond
	checkPairs  = 6 // how many pairs of turns measure one figure in one round
	startPairs  = 2 // replaces checkPairs for start-up times, since one start takes longer than checkTurn
)

// comparison is one figure that `make bench-check` compares between the working tree and the last release.
type comparison struct {
	name, system, workload string
	ratios                 []float64 // for each round, the working tree's cost divided by the release's
}

// comparisons returns all figures of the check, in the order in which they're measured. Consecutive entries with the same
// system share their hosts within a round. Among those, the workloads that leave background work behind come last.
func comparisons() []*comparison {
	return append([]*comparison{
		{name: "a small call, embedded", system: embedded, workload: small},
		{name: "a stream of 1,000 chunks", system: embedded, workload: chunks},
		{name: "calls of 64 callers", system: embedded, workload: crowded},
		{name: "calls of 64 sessions", system: embedded, workload: inSessions},
		{name: "changes of an async memory", system: embedded, workload: asyncChanges},
		{name: "a small call by a client", system: client, workload: small},
		{name: "1 MiB by a client", system: client, workload: megabyte},
		{name: "writes of state", system: client, workload: stateWrites},
		{name: "changes of a sync memory", system: client, workload: syncChanges},
		{name: "HTTP requests", system: overHTTP, workload: json32},
		{name: "a cold call", system: command, workload: cold},
		{name: "a worker's start", system: growingPool, workload: oneMoreWorker},
	}, shapeComparisons()...)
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

// measureUntilClear measures every figure for the given number of rounds. It then measures the figures that are still too
// noisy for a verdict for the same number of rounds again.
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

// measureRound measures one round of each comparison in open, running one system at a time. It starts new hosts for every
// round: two hosts with the same code differ in speed for as long as they run, so rounds on the same hosts wouldn't be
// independent.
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

// measureOnNewHosts starts one system on both sides, and measures one round of each comparison in all on it. first is the
// index of the side that is started and measured first.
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

// measure appends one round's ratio to c.ratios: the geometric mean of the ratios from several pairs of turns. The sides
// take their turns in the order ABBA, which cancels a steady drift in the machine's speed.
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

// takeTurns measures each side once, and returns the working tree's cost divided by the release's. With one caller, the
// cost is the median time of a call. With several callers, it's the inverse of the calls per second.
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

// turnWithACall runs one measurement and returns its figures. If the measurement ends before any call has begun, which
// happens when the machine stalls, turnWithACall repeats it, for up to three tries.
func turnWithACall(ctx context.Context, run system, w workload, d time.Duration) (figures, error) {
	const tries = 3
	for range tries {
		if f, err := run(ctx, w, d); err != nil || f.Rate > 0 {
			return f, err
		}
	}
	return figures{}, fmt.Errorf("no call began in %d turns of %s: the machine is too busy", tries, d)
}

// judge prints a table with each figure's verdict, and returns an error unless every figure has passed.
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
