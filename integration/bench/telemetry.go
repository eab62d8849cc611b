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

	"github.com/snakepit-go/snakepit/host/embed"
)

// What telemetry may cost.
const (
	maxLatencyCost    = 3e-6 // seconds
	maxThroughputCost = 0.05
)

// scrapeInterval is a third of the usual one.
const scrapeInterval = 5 * time.Second

// startObserved starts a host with all telemetry on: it's scraped, and pushes metrics and the
// default share of traces to a server that discards them.
func (s *systems) startObserved(ctx context.Context) (*embed.Host, error) {
	sink := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	s.closers = append(s.closers, func() error { sink.Close(); return nil })
	sp, err := startHost(ctx, s.options, "http_listen=0", "otlp_endpoint="+sink.URL, "otlp_interval="+scrapeInterval.String())
	if err != nil {
		return nil, err
	}
	var scraping sync.WaitGroup
	ctx, stop := context.WithCancel(ctx)
	scraping.Go(func() { scrape(ctx, sp.URL()+"/metrics") })
	s.closers = append(s.closers, func() error { stop(); scraping.Wait(); return nil })
	return sp, nil
}

func scrape(ctx context.Context, url string) {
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
	var turns []telemetryCost
	for range 2 * o.rounds {
		more, err := telemetryTurns(ctx, o)
		if err != nil {
			return nil, err
		}
		turns = append(turns, more...)
	}
	return &telemetryCost{
		median(turns, func(c telemetryCost) float64 { return c.Latency }), median(turns, func(c telemetryCost) float64 { return c.Throughput }),
	}, nil
}

func telemetryTurns(ctx context.Context, o options) (turns []telemetryCost, err error) {
	all, err := newSystems(o)
	if err != nil {
		return nil, err
	}
	defer all.close()
	order := []string{embedded, unobserved}
	for range 4 {
		one, many := map[string]*row{}, map[string]*row{}
		for _, name := range order {
			one[name] = &row{System: name, workload: workload{Size: 100, Callers: 1}}
			many[name] = &row{System: name, workload: workload{Size: 100, Callers: 64}}
		}
		for _, r := range []*row{one[order[0]], one[order[1]], many[order[0]], many[order[1]]} {
			if err := r.measure(ctx, all, o.each/2); err != nil {
				return nil, err
			}
		}
		turns = append(turns, telemetryCost{one[embedded].P50 - one[unobserved].P50, 1 - many[embedded].Rate/many[unobserved].Rate})
		order[0], order[1] = order[1], order[0]
	}
	return turns, nil
}

func (c *telemetryCost) table() (table [][]string, missed error) {
	if c == nil {
		return nil, nil
	}
	if c.Latency > maxLatencyCost || c.Throughput > maxThroughputCost {
		missed = errors.New("telemetry costs more than its limit")
	}
	return [][]string{
		{"TELEMETRY COSTS", "IS", "MUST"},
		{"µs of a call, 1 caller", fmt.Sprintf("%.1f", c.Latency*1e6), target{}.verdict(c.Latency*1e6, maxLatencyCost*1e6)},
		{"% of calls/s, 64 callers", fmt.Sprintf("%.1f", c.Throughput*100), target{}.verdict(c.Throughput*100, maxThroughputCost*100)},
	}, missed
}
