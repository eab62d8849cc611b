package telemetry

import (
	"cmp"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
)

// family is one name of the adapters' metrics. Prometheus allows it one type in all pools.
type family struct {
	Metric

	reporters map[driver.WorkerID]*adapter // the living workers that have reported it, with their pools
	contested bool                         // the log has said that a worker gives it another type
}

// rankOf numbers the living workers in the order of their starts.
func (h *Hub) rankOf(id driver.WorkerID) uint64 {
	if h.ranks[id] == 0 {
		h.lastRank++
		h.ranks[id] = h.lastRank
	}
	return h.ranks[id]
}

// settleType reports whether a worker may give a name the type of p. A reload can change a metric's
// type, so a pool's latest worker decides, and the metric then begins anew.
func (h *Hub) settleType(a *adapter, id driver.WorkerID, name string, p point) bool {
	rank, f := h.rankOf(id), h.families[name]
	if f == nil || f.Type == p.Type {
		return true
	}
	for reporter, pool := range f.reporters {
		if pool != a && !f.contested {
			f.contested = true
			h.cfg.Logger.Error("a metric is dropped, because another pool reports it with another type: rename one", "metric", name, "worker", id, "type", p.Type, "other_type", f.Type)
		}
		if pool != a || h.rankOf(reporter) >= rank {
			return false
		}
	}
	h.cfg.Logger.Info("a metric has changed its type, and begins anew", "metric", name, "was", f.Type, "is", p.Type)
	for _, pool := range h.adapters {
		h.dropMetric(pool, name)
	}
	delete(h.families, name)
	return true
}

// makeRoom reports whether a pool may have one more metric. At the limit, a metric gives way that no
// living worker of the pool has reported.
func (h *Hub) makeRoom(a *adapter) bool {
	if len(a.metrics) < maxMetrics {
		return true
	}
	for name := range a.metrics {
		if !h.families[name].isReportedIn(a) {
			h.dropMetric(a, name)
			return true
		}
	}
	return false
}

func (f *family) isReportedIn(a *adapter) bool {
	for _, pool := range f.reporters {
		if pool == a {
			return true
		}
	}
	return false
}

// dropMetric forgets a pool's series of a name, and the family if no other pool has it.
func (h *Hub) dropMetric(a *adapter, name string) {
	for key := range a.metrics[name] {
		a.remove(a.metrics[name], key)
	}
	delete(a.metrics, name)
	for _, pool := range h.adapters {
		if pool.metrics[name] != nil {
			return
		}
	}
	delete(h.families, name)
}

// noteReport makes or updates the family of a point that was accepted.
func (h *Hub) noteReport(a *adapter, id driver.WorkerID, name string, p point) {
	if h.families[name] == nil {
		h.families[name] = &family{reporters: map[driver.WorkerID]*adapter{}}
	}
	f, help := h.families[name], cmp.Or(names.Line(p.Help, maxText), "Reported by an adapter.")
	f.Metric = Metric{Name: name, Type: p.Type, Unit: names.Line(p.Unit, names.MaxName), Help: help}
	f.reporters[id] = a
}
