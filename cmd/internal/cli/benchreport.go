package cli

import (
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/snakepit-go/snakepit/internal/loadgen"
	"github.com/snakepit-go/snakepit/internal/output"
)

// benchReport is what bench prints.
type benchReport struct {
	Tool      string        `json:"tool" doc:"The tool that was called."`
	Callers   int           `json:"callers" doc:"Calls in flight."`
	Calls     int64         `json:"calls" doc:"Calls that succeeded. The rate and the times count only these."`
	Failed    int64         `json:"failed" doc:"Calls that failed."`
	Seconds   float64       `json:"seconds" doc:"How long the measurement took."`
	Rate      float64       `json:"calls_per_second" doc:"The throughput."`
	P50       float64       `json:"p50_seconds" doc:"Half of the calls took less."`
	P90       float64       `json:"p90_seconds" doc:"Nine in ten took less."`
	P99       float64       `json:"p99_seconds" doc:"99 in 100 took less."`
	Max       float64       `json:"max_seconds" doc:"The longest call."`
	Histogram []benchBucket `json:"histogram" doc:"The calls, in buckets by their duration. Above a million calls, the histogram and the quantiles come from a random sample."`
}

type benchBucket struct {
	UpTo  float64 `json:"up_to_seconds" doc:"The bucket's upper limit. Its lower limit is the upper limit of the bucket before."`
	Share float64 `json:"share" doc:"The share of the calls that are in this bucket, from 0 to 1."`
}

func newBenchReport(tool string, callers int, r *loadgen.Result) benchReport {
	report := benchReport{
		Tool: tool, Callers: callers, Calls: r.Calls, Failed: r.Failed, Seconds: r.Elapsed.Seconds(), Rate: r.Rate(),
		P50: r.Quantile(0.5).Seconds(), P90: r.Quantile(0.9).Seconds(), P99: r.Quantile(0.99).Seconds(), Max: r.Longest.Seconds(),
		Histogram: []benchBucket{},
	}
	for _, b := range r.Histogram() {
		report.Histogram = append(report.Histogram, benchBucket{b.UpTo.Seconds(), b.Share})
	}
	return report
}

func (p *program) printBench(r benchReport) error {
	if p.json() {
		return output.JSON(p.stdout, r)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%s: %s in %s by %s, %d failed\n", output.Clean(r.Tool),
		output.Count(int(r.Calls+r.Failed), "call", "s"), output.Span(r.Seconds), output.Count(r.Callers, "caller", "s"), r.Failed)
	if r.Calls > 0 {
		fmt.Fprintf(&text, "%.1f calls/s   p50 %s   p90 %s   p99 %s   max %s\n\n", r.Rate, output.Span(r.P50), output.Span(r.P90), output.Span(r.P99), output.Span(r.Max))
	}
	for _, b := range r.Histogram {
		const width = 50
		line := fmt.Sprintf("≤ %7s %6.2f %% %s", output.Span(b.UpTo), 100*b.Share, strings.Repeat("█", int(math.Round(b.Share*width))))
		text.WriteString(strings.TrimSpace(line) + "\n")
	}
	_, err := io.WriteString(p.stdout, text.String())
	return err
}
