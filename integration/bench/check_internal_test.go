package main

import (
	"context"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// machine makes synthetic rounds.
type machine struct {
	noise  float64 // the standard deviation of a round's ratio
	bursts float64 // the share of rounds in which one side is up to twice as slow
}

// check runs a whole check in which the first figure is slower by a factor, and returns its error as text.
func (m machine) check(t *testing.T, seed uint64, slower float64) string {
	t.Helper()
	dice, all := rand.New(rand.NewPCG(seed, 1)), comparisons()
	err := measureUntilClear(all, checkRounds, func(_ int, open []*comparison) error {
		for _, c := range open {
			ratio := math.Exp(dice.NormFloat64() * m.noise)
			if dice.Float64() < m.bursts {
				ratio *= math.Pow(2, 2*dice.Float64()-1)
			}
			if c == all[0] {
				ratio *= slower
			}
			c.ratios = append(c.ratios, ratio)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := judge(io.Discard, all); err != nil {
		return err.Error()
	}
	return ""
}

func TestVerdictsOfAThousandSeededChecks(t *testing.T) {
	t.Parallel()
	const pass, slower, noisy = "", "slower than the last release: a small call, embedded", "too noisy"
	quiet, shared, wild := machine{0.04, 0.02}, machine{0.08, 0.05}, machine{0.5, 0.2}
	for _, c := range []struct {
		name        string
		on          machine
		factor      float64
		outcome     string
		least, most int
	}{
		{"unchanged on a quiet machine", quiet, 1, pass, 1000, 1000},
		{"unchanged on a shared machine", shared, 1, pass, 990, 1000},
		{"faster", shared, 0.7, pass, 990, 1000},
		{"a fifth slower on a quiet machine", quiet, 1.2, slower, 1000, 1000},
		{"a fifth slower on a shared machine", shared, 1.2, slower, 990, 1000},
		{"a fifth slower never passes on a wild machine", wild, 1.2, pass, 0, 0},
		{"unchanged on a wild machine", wild, 1, noisy, 950, 1000},
		{"at the tolerance, one figure has its share of the risk", shared, tolerance, slower, 0, 5},
	} {
		count := 0
		for seed := range uint64(1000) {
			if got := c.on.check(t, seed, c.factor); got == c.outcome || c.outcome != pass && strings.HasPrefix(got, c.outcome) {
				count++
			}
		}
		if count < c.least || count > c.most {
			t.Errorf("%s: %d checks end with %q, want %d to %d", c.name, count, c.outcome, c.least, c.most)
		}
	}
}

// The ranks are those of the binomial distribution: of 20 coins, at most 3 show heads in 1,351 of 2^20 cases.
func TestBoundsAreThoseOfTheSignTest(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		n      int
		chance float64
		want   int
	}{{20, 1352.0 / (1 << 20), 4}, {20, 1350.0 / (1 << 20), 3}, {10, 0.025, 2}, {100, 0.025, 40}, {5, 0.025, 0}} {
		if got := rankOfBound(c.n, c.chance); got != c.want {
			t.Errorf("%d rounds at %g: rank %d, want %d", c.n, c.chance, got, c.want)
		}
	}
	if got := estimate([]float64{1, 1, 1}, 1).verdict(); got != tooNoisy {
		t.Errorf("three rounds are %s, though they can show nothing", got)
	}
}

func TestRoundCancelsADriftAndComparesTimesAndRatesAlike(t *testing.T) {
	t.Parallel()
	for _, c := range comparisons() {
		drift := 1.0
		costing := func(seconds float64) system {
			return func(context.Context, workload, time.Duration) (figures, error) {
				drift *= 1.1
				return figures{P50: seconds * drift, Rate: 1 / (seconds * drift)}, nil
			}
		}
		for first := range 2 {
			if err := c.measure(t.Context(), [2]system{today: costing(3), released: costing(2)}, first); err != nil {
				t.Fatal(err)
			}
		}
		if slices.ContainsFunc(c.ratios, func(ratio float64) bool { return math.Abs(ratio-1.5) > 1e-9 }) {
			t.Errorf("%s: the rounds are %v, want 1.5", c.name, c.ratios)
		}
	}
}
