package main

import (
	"math"
	"slices"
)

const (
	// tolerance is the largest slowdown factor that is never judged as worse. Two builds can differ by a few percent
	// through the layout of their code alone. That difference is the same in every round, so the rounds can't measure it
	// as noise.
	tolerance = 1.05
	// mustSee is the slowdown factor that the check must not miss: a figure passes only if its whole confidence interval
	// is below this factor.
	mustSee = 1.2
	// risk bounds the probability of a false alarm in one run: that any figure is judged as worse although its true
	// slowdown is within tolerance.
	risk = 0.05
	// looks is how many times a figure may be judged: once after its rounds, and again after extra rounds if it was too
	// noisy.
	looks = 2
)

type verdict string

const (
	passed   verdict = "ok"
	worse    verdict = "WORSE"
	tooNoisy verdict = "TOO NOISY"
)

// slowdown is the working tree's cost divided by the release's: the median of the rounds, and its confidence interval.
type slowdown struct{ median, low, high float64 }

// estimate returns the median of ratios, with a confidence interval from the sign test, which assumes only that the rounds
// are independent. The constant risk is divided by the number of verdicts that a run may give, figures times looks
// (Bonferroni correction). If there are too few rounds for that risk, the interval is unbounded.
func estimate(ratios []float64, figures int) slowdown {
	sorted, n := slices.Sorted(slices.Values(ratios)), len(ratios)
	s := slowdown{median: (sorted[(n-1)/2] + sorted[n/2]) / 2, high: math.Inf(1)}
	if rank := rankOfBound(n, risk/float64(figures*looks)); rank > 0 {
		s.low, s.high = sorted[rank-1], sorted[n-rank]
	}
	return s
}

// rankOfBound returns the rank k of the sample that is the lower confidence bound for the median of n samples. k is the
// largest rank for which the kth smallest sample exceeds the true median with a probability of at most chance. That
// probability is the same as for fewer than k heads in n tosses of a fair coin.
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
