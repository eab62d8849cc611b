package loadgen

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// maxSamples bounds the times that are kept. If there are more calls, a random sample is kept.
const maxSamples = 1 << 20

// Load says how much to call. It ends at the first of its limits.
type Load struct {
	Callers  int
	Duration time.Duration // after which no call begins; zero: no limit
	Calls    int64         // of all callers; zero: no limit
	// Progress is told ten times a second how many calls have begun; may be nil.
	Progress func(calls int64, elapsed time.Duration)
}

// Result is what was measured.
type Result struct {
	Calls, Failed int64 // Calls: the successful ones
	Err           error // the error of one of the failed calls
	Elapsed       time.Duration
	Times         []time.Duration // of successful calls, sorted
	Longest       time.Duration
}

// Run blocks until the load is done or ctx ends. Calls that ctx cuts short aren't counted.
// call gets the number of its caller, from 0.
func (l Load) Run(ctx context.Context, call func(ctx context.Context, caller int) error) Result {
	var begun atomic.Int64
	var callers, reporter sync.WaitGroup
	each := make([]Result, l.Callers)
	start := time.Now()
	done := make(chan struct{})
	for i := range each {
		callers.Go(func() {
			ctx, cancel := context.WithCancel(ctx) // callers don't meet at one context's lock
			defer cancel()
			now := time.Since(start)
			for ctx.Err() == nil {
				number := begun.Add(1)
				if !l.allows(number, now) {
					return
				}
				before := now
				err := call(ctx, i)
				now = time.Since(start)
				if err == nil || ctx.Err() == nil {
					each[i].add(now-before, err, maxSamples/l.Callers)
				}
			}
		})
	}
	if l.Progress != nil {
		reporter.Go(func() { l.report(done, &begun, start) })
	}
	callers.Wait()
	elapsed := time.Since(start)
	close(done)
	reporter.Wait()
	return sum(each, elapsed)
}

func (l Load) allows(call int64, elapsed time.Duration) bool {
	callsLeft := l.Calls == 0 || call <= l.Calls
	timeLeft := l.Duration == 0 || elapsed < l.Duration
	return callsLeft && timeLeft
}

func (l Load) report(done <-chan struct{}, begun *atomic.Int64, start time.Time) {
	for tick := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-tick:
			l.Progress(begun.Load(), time.Since(start))
		case <-done:
			return
		}
	}
}

func (r *Result) add(took time.Duration, err error, samples int) {
	if err != nil {
		r.Failed++
		r.Err = err
		return
	}
	r.Calls++
	r.Longest = max(r.Longest, took)
	if len(r.Times) < samples {
		r.Times = append(r.Times, took)
	} else if i := rand.Int64N(r.Calls); i < int64(samples) { //nolint:gosec // a sample, no secret
		r.Times[i] = took
	}
}

func sum(each []Result, elapsed time.Duration) Result {
	all := Result{Elapsed: elapsed}
	for _, r := range each {
		all.Calls += r.Calls
		all.Failed += r.Failed
		all.Longest = max(all.Longest, r.Longest)
		all.Times = append(all.Times, r.Times...)
		if r.Err != nil {
			all.Err = r.Err
		}
	}
	slices.Sort(all.Times)
	return all
}

// Rate is the number of successful calls in a second.
func (r *Result) Rate() float64 { return float64(r.Calls) / max(r.Elapsed, 1).Seconds() }

// Quantile is the time below which the share q of the calls stayed; zero without calls.
func (r *Result) Quantile(q float64) time.Duration {
	if len(r.Times) == 0 {
		return 0
	}
	return r.Times[min(int(q*float64(len(r.Times))), len(r.Times)-1)]
}

// Bucket is a bar of a histogram. It begins where the one before it ends.
type Bucket struct {
	UpTo  time.Duration
	Share float64 // of the calls, 0 to 1
}

// Histogram has six buckets with round limits for each power of ten, from the shortest call to
// the longest.
func (r *Result) Histogram() (buckets []Bucket) {
	rest := r.Times
	for tenth := 100 * time.Nanosecond; len(rest) > 0; tenth *= 10 {
		for _, step := range []int64{10, 15, 20, 30, 50, 70} {
			limit := time.Duration(step) * tenth
			n, _ := slices.BinarySearch(rest, limit+1)
			between := len(buckets) > 0 && len(rest) > 0 // between the shortest call and the longest
			if n > 0 || between {
				buckets = append(buckets, Bucket{limit, float64(n) / float64(len(r.Times))})
			}
			rest = rest[n:]
		}
	}
	return buckets
}
