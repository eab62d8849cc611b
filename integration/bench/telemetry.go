package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"
)

// scrapeInterval is a third of the usual one.
const scrapeInterval = 5 * time.Second

// telemetryKnobs turn all telemetry on: a host can be scraped, and pushes metrics and the default
// share of traces to a server that discards them.
func (s *systems) telemetryKnobs() []string {
	sink := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	s.closers = append(s.closers, func() error { sink.Close(); return nil })
	return []string{"http_listen=0", "otlp_endpoint=" + sink.URL, "otlp_interval=" + scrapeInterval.String()}
}

// scrape reads the metrics of the host at this URL until the systems are closed.
func (s *systems) scrape(ctx context.Context, url string) {
	var scraping sync.WaitGroup
	ctx, stop := context.WithCancel(ctx)
	scraping.Go(func() { getRepeatedly(ctx, url+"/metrics") })
	s.closers = append(s.closers, func() error { stop(); scraping.Wait(); return nil })
}

func getRepeatedly(ctx context.Context, url string) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	for err == nil {
		select {
		case <-time.After(scrapeInterval):
		case <-ctx.Done():
		}
		var page *http.Response
		if page, err = http.DefaultClient.Do(request); err == nil {
			_, err = io.Copy(io.Discard, page.Body)
			err = errors.Join(err, page.Body.Close())
		}
	}
}

// telemetryCost compares a host with all telemetry to one with none.
type telemetryCost struct {
	Latency    float64 `json:"latency"`    // seconds that the median call of one caller takes longer
	Throughput float64 `json:"throughput"` // share of the calls of 64 callers that is lost
}

// measureTelemetry has new hosts for each round: two processes of Python differ by more than
// telemetry costs.
func measureTelemetry(ctx context.Context, o options) (*telemetryCost, error) {
	var rounds []telemetryCost
	for range o.rounds + 1 {
		cost, err := telemetryRound(ctx, o)
		if err != nil {
			return nil, err
		}
		rounds = append(rounds, cost)
	}
	return &telemetryCost{
		median(rounds, func(c telemetryCost) float64 { return c.Latency }), median(rounds, func(c telemetryCost) float64 { return c.Throughput }),
	}, nil
}

// telemetryRound lasts longer than scrapeInterval. Throughput is compared by its sums, since a
// median of turns would hide the exports.
func telemetryRound(ctx context.Context, o options) (cost telemetryCost, err error) {
	all, err := newSystems(o)
	if err != nil {
		return cost, err
	}
	defer all.close()
	with, without, err := alternate(ctx, all, workload{Size: 100, Callers: 1})
	if err != nil {
		return cost, err
	}
	cost.Latency = pairedMedian(with, without, func(a, b figures) float64 { return a.P50 - b.P50 })
	if with, without, err = alternate(ctx, all, workload{Size: 100, Callers: 64}); err != nil {
		return cost, err
	}
	var observed, plain float64
	for i := range with {
		observed, plain = observed+with[i].Rate, plain+without[i].Rate
	}
	cost.Throughput = 1 - observed/plain
	return cost, nil
}

// alternate measures both hosts in short turns: a virtual machine's speed changes by more than
// telemetry costs within a second.
func alternate(ctx context.Context, all *systems, w workload) (with, without []figures, _ error) {
	const pairs, turn, warmUp = 28, 30 * time.Millisecond, 200 * time.Millisecond
	observed, plain := &row{System: embedded, workload: w}, &row{System: unobserved, workload: w}
	first, second, d := observed, plain, warmUp
	for range 1 + pairs {
		if err := errors.Join(first.measure(ctx, all, d), second.measure(ctx, all, d)); err != nil {
			return nil, nil, err
		}
		first, second, d = second, first, turn
	}
	return observed.rounds[1:], plain.rounds[1:], nil
}

func (c *telemetryCost) table() [][]string {
	if c == nil {
		return nil
	}
	return [][]string{
		{"TELEMETRY COSTS", "IS"},
		{"µs of a call, 1 caller", fmt.Sprintf("%.1f", c.Latency*1e6)},
		{"% of calls/s, 64 callers", fmt.Sprintf("%.1f", c.Throughput*100)},
	}
}

func (c *telemetryCost) metrics() map[string]float64 {
	if c == nil {
		return nil
	}
	return map[string]float64{"telemetry-us": c.Latency * 1e6, "telemetry-%": c.Throughput * 100}
}
