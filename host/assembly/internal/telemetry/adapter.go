package telemetry

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	maxMetrics = 128    // of one pool
	maxSamples = 20_000 // of one pool, each bucket counted, beside those of overflow series
	maxBounds  = 64
)

// point is what one series of a worker has gained since its last report. For a gauge it's the
// current value.
type point struct {
	Name     string            `json:"name"`
	Type     Type              `json:"type"`
	Unit     string            `json:"unit"`
	Help     string            `json:"description"`
	Labels   map[string]string `json:"labels"`
	Overflow bool              `json:"overflow"`
	Value    float64           `json:"value"` // of a histogram: the sum
	Bounds   []float64         `json:"bounds"`
	Counts   []uint64          `json:"counts"` // one count for each bucket, which ends at its bound; the last counts what is above all bounds
}

// adapter has what the workers of one pool have reported.
type adapter struct {
	metrics     map[string]map[string]*series // by exported name, then by labels
	samples     int
	events      int
	eventsSince time.Time
}

// overflowKey is the key of the overflow series. Other keys are empty, or have a line break.
const overflowKey = "overflow"

type series struct {
	keys, values []string // of its labels
	samples      int      // what it counts in adapter.samples
	sum          float64
	gauges       map[driver.WorkerID]float64
	bounds       []float64
	counts       []uint64
}

func (h *Hub) adapterOf(pool string) *adapter {
	if h.adapters[pool] == nil {
		h.adapters[pool] = &adapter{metrics: map[string]map[string]*series{}}
	}
	return h.adapters[pool]
}

func (h *Hub) takePoint(a *adapter, id driver.WorkerID, p point) {
	if !h.admit(p.Name, p.Labels) {
		return
	}
	name := p.exportedName()
	if !p.isValid() || !h.settleType(a, id, name, p) {
		h.dropped.invalid.Add(1)
		return
	}
	if a.metrics[name] == nil {
		if !h.makeRoom(a) {
			h.dropped.limit.Add(1)
			return
		}
		a.metrics[name] = map[string]*series{}
	}
	h.noteReport(a, id, name, p)
	h.seriesOf(a, a.metrics[name], p).add(id, p)
}

// exportedName follows Prometheus's conventions. Only a counter's name ends in _total, and no name ends
// like the samples of a histogram, so two metrics never have samples of the same name.
func (p point) exportedName() string {
	name := "snakepit_adapter_" + p.Name
	if p.Type == Counter {
		name = strings.TrimSuffix(name, "_total")
	}
	unit := map[string]string{"s": "_seconds", "By": "_bytes"}[p.Unit]
	name = strings.TrimSuffix(name, unit) + unit
	lastWord := name[strings.LastIndexByte(name, '_'):]
	switch {
	case p.Type == Counter:
		return name + "_total"
	case slices.Contains([]string{"_total", "_count", "_sum", "_bucket"}, lastWord):
		return name + "_value"
	}
	return name
}

func (p point) isValid() bool {
	for i, bound := range p.Bounds {
		rises := i == 0 || bound > p.Bounds[i-1]
		if !isFinite(bound) || !rises {
			return false
		}
	}
	if !isFinite(p.Value) {
		return false
	}
	hasBuckets := len(p.Bounds) > 0 || len(p.Counts) > 0
	switch p.Type {
	case Histogram:
		return len(p.Bounds) <= maxBounds && len(p.Counts) == len(p.Bounds)+1
	case Gauge:
		return !hasBuckets
	case Counter:
		return !hasBuckets && p.Value >= 0
	}
	return false
}

func isFinite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }

// seriesOf finds or makes the series of a point. A series whose buckets have changed begins anew.
func (h *Hub) seriesOf(a *adapter, all map[string]*series, p point) *series {
	s := &series{keys: slices.Sorted(maps.Keys(p.Labels)), samples: 1 + len(p.Counts), bounds: p.Bounds, counts: make([]uint64, len(p.Counts))}
	for _, key := range s.keys {
		s.values = append(s.values, p.Labels[key])
	}
	key := strings.Join(slices.Concat(s.keys, s.values), "\n")
	if p.Overflow {
		key, s.keys, s.values, s.samples = overflowKey, []string{"overflow"}, []string{"true"}, 0
	}
	if old := all[key]; old != nil && slices.Equal(old.bounds, p.Bounds) {
		return old
	}
	a.remove(all, key)
	named := len(all)
	if all[overflowKey] != nil {
		named--
	}
	fits := named < h.cfg.MaxSeries && a.samples+s.samples <= maxSamples
	if !p.Overflow && !fits {
		h.dropped.overflow.Add(1)
		p.Overflow = true
		return h.seriesOf(a, all, p)
	}
	all[key] = s
	a.samples += s.samples
	return s
}

func (a *adapter) remove(all map[string]*series, key string) {
	if s := all[key]; s != nil {
		a.samples -= s.samples
		delete(all, key)
	}
}

func (s *series) add(id driver.WorkerID, p point) {
	if p.Type == Gauge {
		if s.gauges == nil {
			s.gauges = map[driver.WorkerID]float64{}
		}
		s.gauges[id] = p.Value
		return
	}
	s.sum += p.Value
	for i, n := range p.Counts {
		s.counts[i] += n
	}
}

// forgetWorker takes an ended worker out of the families, and its part out of the gauges of its pool.
func (h *Hub) forgetWorker(pool string, id driver.WorkerID) {
	h.reporting.Lock()
	defer h.reporting.Unlock()
	a := h.adapterOf(pool)
	delete(h.ranks, id)
	for _, f := range h.families {
		delete(f.reporters, id)
	}
	for _, all := range a.metrics {
		for key, s := range all {
			delete(s.gauges, id)
			if s.gauges != nil && len(s.gauges) == 0 {
				a.remove(all, key)
			}
		}
	}
}

func (h *Hub) adapterSamples() (list []prometheus.Metric) {
	h.reporting.Lock()
	defer h.reporting.Unlock()
	take := func(m prometheus.Metric) { list = append(list, m) }
	for pool, a := range h.adapters {
		for name, all := range a.metrics {
			for _, s := range all {
				m := h.families[name].Metric
				m.Labels = append([]string{"pool"}, s.keys...)
				s.write(h.samplesOf(m, take), append([]string{pool}, s.values...))
			}
		}
	}
	return list
}

func (s *series) write(out samples, labels []string) {
	if len(s.counts) == 0 {
		value := s.sum
		for _, v := range s.gauges {
			value += v
		}
		out.value(value, labels...)
		return
	}
	upTo, count := map[float64]uint64{}, uint64(0)
	for i, bound := range s.bounds {
		count += s.counts[i]
		upTo[bound] = count
	}
	out.histogram(count+s.counts[len(s.bounds)], s.sum, upTo, labels...)
}
