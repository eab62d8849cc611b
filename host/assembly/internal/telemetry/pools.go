package telemetry

import (
	"maps"
	"slices"
)

// SetPools names the pools of a host whose pools have changed. The series of events begin at zero for a
// new pool, and a pool that is gone loses all its series.
func (h *Hub) SetPools(pools []string) {
	h.scraping.Lock()
	defer h.scraping.Unlock()
	counts := newEventCounts(pools)
	for key, c := range h.events() {
		if counts[key] != nil {
			counts[key] = c
		}
	}
	h.eventCounts.Store(&counts)
	maps.DeleteFunc(h.poolCPU, func(pool string, _ float64) bool { return !slices.Contains(pools, pool) })

	h.reporting.Lock()
	defer h.reporting.Unlock()
	for pool, a := range h.adapters {
		if slices.Contains(pools, pool) {
			continue
		}
		for name := range a.metrics {
			h.dropMetric(a, name)
		}
		delete(h.adapters, pool)
	}
}

// events returns the counters of events. The map must not be changed.
func (h *Hub) events() map[eventKey]*eventCount { return *h.eventCounts.Load() }
