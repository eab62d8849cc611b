package telemetry

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/snakepit-go/snakepit/internal/stats"
)

const (
	// The bounds of durations double from 8 µs to 18 minutes. They are bounds of the engine's
	// buckets too, so the counts are exact.
	shortestBound = 8 * time.Microsecond
	longestBound  = time.Microsecond << 30

	maxScrapes = 8
)

// Describe implements prometheus.Collector. It names no metric, since adapters add theirs later.
func (h *Hub) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (h *Hub) Collect(to chan<- prometheus.Metric) {
	h.scraping.Lock()
	defer h.scraping.Unlock()
	s := h.cfg.Snapshot()
	s.hub = h
	h.countCPU(&s)
	for _, g := range Catalogue() {
		for _, m := range g.Metrics {
			m.read(&s, h.samplesOf(m, func(sample prometheus.Metric) { to <- sample }))
		}
	}
	for _, sample := range h.adapterSamples() {
		to <- sample
	}
}

// Handler serves /metrics.
func (h *Hub) Handler() http.Handler {
	return promhttp.HandlerFor(h.gatherer(), promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes, ErrorHandling: promhttp.ContinueOnError})
}

// gatherer gathers the Hub's metrics and the usual metrics of a Go process.
func (h *Hub) gatherer() prometheus.Gatherer {
	r := prometheus.NewRegistry()
	r.MustRegister(h, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// samples takes the samples of one metric. Label values are in the order of Metric.Labels.
type samples struct {
	desc    *prometheus.Desc
	isGauge bool
	since   time.Time
	take    func(prometheus.Metric)
}

func (h *Hub) samplesOf(m Metric, take func(prometheus.Metric)) samples {
	return samples{desc: prometheus.NewDesc(m.Name, m.Help, m.Labels, nil), isGauge: m.Type == Gauge, since: h.started, take: take}
}

func (s samples) value(v float64, labels ...string) {
	if s.isGauge {
		s.add(prometheus.NewConstMetric(s.desc, prometheus.GaugeValue, v, labels...))
		return
	}
	s.add(prometheus.NewConstMetricWithCreatedTimestamp(s.desc, prometheus.CounterValue, v, s.since, labels...))
}

func (s samples) durations(h stats.Histogram, labels ...string) {
	upTo, rest, count := map[float64]uint64{}, h.Buckets, uint64(0)
	for bound := shortestBound; bound <= longestBound; bound *= 2 {
		for ; len(rest) > 0 && rest[0].Below <= bound; rest = rest[1:] {
			count += rest[0].Count
		}
		upTo[float64(bound)/float64(time.Second)] = count // Seconds rounds twice, which shows in the label
	}
	s.histogram(h.Count(), h.Sum.Seconds(), upTo, labels...)
}

func (s samples) histogram(count uint64, sum float64, upTo map[float64]uint64, labels ...string) {
	s.add(prometheus.NewConstHistogramWithCreatedTimestamp(s.desc, count, sum, upTo, s.since, labels...))
}

func (s samples) add(m prometheus.Metric, err error) {
	if err != nil {
		m = prometheus.NewInvalidMetric(s.desc, err)
	}
	s.take(m)
}
