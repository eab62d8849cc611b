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

// scrapeInterval is how often a host's metrics are scraped and pushed. It's a third of the usual 15 seconds.
const scrapeInterval = 5 * time.Second

// telemetryKnobs returns the settings that turn all of a host's telemetry on. The host can then be scraped, and pushes its
// metrics and the default share of its traces to a server, started here, that discards them.
func (s *systems) telemetryKnobs() []string {
	sink := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	s.closers = append(s.closers, func() error { sink.Close(); return nil })
	return []string{"http_listen=0", "otlp_endpoint=" + sink.URL, "otlp_interval=" + scrapeInterval.String()}
}

// scrape starts a goroutine that reads the metrics of the host at url every scrapeInterval, until s.close is called.
// The token is empty for the port of health_listen.
func (s *systems) scrape(ctx context.Context, url, token string) {
	var scraping sync.WaitGroup
	ctx, stop := context.WithCancel(ctx)
	scraping.Go(func() { getRepeatedly(ctx, url+"/metrics", token) })
	s.closers = append(s.closers, func() error { stop(); scraping.Wait(); return nil })
}

func getRepeatedly(ctx context.Context, url, token string) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	for err == nil {
		request.Header.Set("Authorization", "Bearer "+token)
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

// telemetryCost is how much slower a host is with all telemetry on than with telemetry off.
type telemetryCost struct {
	Latency    float64 `json:"latency"`    // the increase of the median call time with one caller, in seconds
	Throughput float64 `json:"throughput"` // the fraction by which the call rate of 64 callers drops
}

// measureTelemetry returns the median cost of telemetry over several rounds. Each round starts new hosts, because the
// speed of two Python processes differs by more than telemetry costs.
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

// telemetryRound measures the cost of telemetry once, on a new pair of hosts. A round lasts longer than scrapeInterval, so
// it includes an export of metrics. Throughput is compared by summing the rates of all turns, since a median would hide
// the few turns with an export.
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

// alternate measures a host with telemetry and a host without, in short alternating turns, and returns the figures of each
// turn. The turns are short because, within a second, a virtual machine's speed changes by more than telemetry costs.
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
