package stats

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// Histogram is the distribution of times at one moment. Its buckets are exported, so that
// the difference of two snapshots gives the quantiles of the time between them.
type Histogram struct {
	Buckets []Bucket      // those that aren't empty, the shortest times first
	Sum     time.Duration // of all times
	Max     time.Duration // the longest time; in a result of Since, an upper bound of the longest time
}

// Bucket counts the times between two bounds.
type Bucket struct {
	From, Below time.Duration
	Count       uint64
}

// Count is the number of times.
func (h Histogram) Count() uint64 {
	var n uint64
	for _, b := range h.Buckets {
		n += b.Count
	}
	return n
}

// Mean returns the average time, or zero if there are no times.
func (h Histogram) Mean() time.Duration {
	n := h.Count()
	if n == 0 {
		return 0
	}
	return h.Sum / time.Duration(n) //nolint:gosec // a count of things that took time
}

// Quantile returns the time that the part q of all times doesn't exceed, such as 0.99 for p99. It returns
// zero if there are no times. The result is off by at most an eighth, the width of a bucket.
func (h Histogram) Quantile(q float64) time.Duration {
	n := h.Count()
	rank := min(max(q, 0)*float64(n), float64(n))
	var before float64
	for _, b := range h.Buckets {
		if in := float64(b.Count); before+in >= rank {
			width := float64(b.Below - b.From)
			return min(b.From+time.Duration(width*(rank-before)/in), h.Max)
		}
		before += float64(b.Count)
	}
	return h.Max
}

// Since gives the times that were added after an earlier snapshot.
func (h Histogram) Since(earlier Histogram) Histogram {
	d := Histogram{Sum: max(h.Sum-earlier.Sum, 0)}
	old := earlier.Buckets
	for _, b := range h.Buckets {
		for len(old) > 0 && old[0].From < b.From {
			old = old[1:]
		}
		if len(old) > 0 && old[0].From == b.From {
			b.Count -= min(old[0].Count, b.Count)
		}
		if b.Count > 0 {
			d.Buckets = append(d.Buckets, b)
			d.Max = min(b.Below, h.Max)
		}
	}
	return d
}

// Up to 8 µs there is one bucket for each microsecond. Then there are eight buckets for each doubling, up to
// 2^32 µs, which is 71 minutes. Longer times are in the last bucket.
const (
	subBits     = 3
	subBuckets  = 1 << subBits
	longestBits = 32
	buckets     = subBuckets * (longestBits - subBits + 1)
)

// Recorder takes the times of a histogram. It's 2 KiB; its zero value is empty.
type Recorder struct {
	counts [buckets]atomic.Uint64
	sum    atomic.Int64 // nanoseconds
	max    atomic.Int64
}

// Observe takes a time; a negative one counts as zero.
func (r *Recorder) Observe(d time.Duration) {
	d = max(d, 0)
	r.counts[bucketOf(d)].Add(1)
	r.sum.Add(int64(d))
	for {
		most := r.max.Load()
		if int64(d) <= most || r.max.CompareAndSwap(most, int64(d)) {
			return
		}
	}
}

func bucketOf(d time.Duration) int {
	us := uint64(d / time.Microsecond) //nolint:gosec // not negative
	if us < subBuckets {
		return int(us)
	}
	double := bits.Len64(us) - 1 - subBits
	return min(double*subBuckets+int(us>>double), buckets-1) //nolint:gosec // less than 2 subBuckets
}

// bounds is the inverse of bucketOf.
func bounds(bucket int) (from, below time.Duration) {
	double := max(bucket/subBuckets-1, 0)
	first := time.Duration(bucket-double*subBuckets) << double
	return first * time.Microsecond, (first + 1<<double) * time.Microsecond
}

// Snapshot gives the times taken so far.
func (r *Recorder) Snapshot() Histogram {
	s := Histogram{Sum: time.Duration(r.sum.Load())}
	for i := range r.counts {
		if n := r.counts[i].Load(); n > 0 {
			from, below := bounds(i)
			s.Buckets = append(s.Buckets, Bucket{From: from, Below: below, Count: n})
		}
	}
	s.Max = time.Duration(r.max.Load())
	return s
}
