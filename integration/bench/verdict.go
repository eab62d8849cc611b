package main

import (
	"math"
	"slices"
)

const (
	// tolerance is a slowdown that never fails. Two builds can differ by a few percent through the layout of their
	// code alone. That is the same in every round, so the rounds can't measure it as noise.
	tolerance = 1.05
	// mustSee is the slowdown that a figure must rule out to pass.
	mustSee = 1.2
	// risk bounds the chance that a run calls any figure worse that is within the tolerance.
	risk = 0.05
	// looks is how often a figure may be judged: after its rounds, and after as many more if it was too noisy.
	looks = 2
)

type verdict string

const (
	passed   verdict = "ok"
	worse    verdict = "WORSE"
	tooNoisy verdict = "TOO NOISY"
)

// slowdown is today's cost divided by the release's: the median of the rounds, and its confidence interval.
type slowdown struct{ median, low, high float64 }

// estimate inverts the sign test, which assumes only that the rounds are independent. The risk is divided among
// the run's figures and their looks (Bonferroni). With too few rounds for that risk, the interval is unbounded.
func estimate(ratios []float64, figures int) slowdown {
	sorted, n := slices.Sorted(slices.Values(ratios)), len(ratios)
	s := slowdown{median: (sorted[(n-1)/2] + sorted[n/2]) / 2, high: math.Inf(1)}
	if rank := rankOfBound(n, risk/float64(figures*looks)); rank > 0 {
		s.low, s.high = sorted[rank-1], sorted[n-rank]
	}
	return s
}

// rankOfBound returns the largest k for which the kth smallest of n values lies above their true median with
// at most this chance. That happens if fewer than k of n fair coins show heads.
func rankOfBound(n int, chance float64) int {
	logExactly, atMost := -float64(n)*math.Ln2, 0.0
	for heads := range n {
		atMost += math.Exp(logExactly)
		if atMost > chance {
			return heads
		}
		logExactly += math.Log(float64(n-heads) / float64(heads+1))
	}
	return 0
}

func (s slowdown) verdict() verdict {
	switch {
	case s.low > tolerance:
		return worse
	case s.high < mustSee:
		return passed
	}
	return tooNoisy
}
