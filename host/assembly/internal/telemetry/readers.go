package telemetry

import (
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// A reader gives the samples of one metric.
type reader func(s *Snapshot, out samples)

type number interface{ int | int64 | uint64 | float64 }

func flag(set bool) int {
	if set {
		return 1
	}
	return 0
}

func ofHost[N number](value func(*Snapshot) N) reader {
	return func(s *Snapshot, out samples) { out.value(float64(value(s))) }
}

func ofDisk[N number](value func(*Snapshot) N) reader {
	return func(s *Snapshot, out samples) {
		if s.Disk.Size > 0 {
			out.value(float64(value(s)))
		}
	}
}

func ofCluster[N number](value func(*members.Cluster) N) reader {
	return func(s *Snapshot, out samples) {
		if s.Cluster != nil {
			out.value(float64(value(s.Cluster)))
		}
	}
}

func ofPools[N number](value func(*poolstatus.Pool) N) reader {
	return func(s *Snapshot, out samples) {
		for _, p := range s.Pools {
			out.value(float64(value(&p)), p.Name)
		}
	}
}

func readCalls(s *Snapshot, out samples) {
	for pool, tools := range s.Tools {
		for tool, t := range tools {
			out.value(float64(t.OK), pool, tool, "ok")
			for reason, n := range t.Errors {
				out.value(float64(n), pool, tool, string(reason))
			}
		}
	}
}

func readCallDuration(s *Snapshot, out samples) {
	for pool, tools := range s.Tools {
		for tool, t := range tools {
			out.durations(t.RunTime, pool, tool)
		}
	}
}

func readQueueDuration(s *Snapshot, out samples) {
	for _, p := range s.Pools {
		out.durations(p.QueueTime, p.Name)
	}
}

func readRefused(s *Snapshot, out samples) {
	for reason, n := range s.Refused {
		out.value(float64(n), string(reason))
	}
}

func readBytes(s *Snapshot, out samples) {
	for _, p := range s.Pools {
		out.value(float64(p.BytesIn), p.Name, "in")
		out.value(float64(p.BytesOut), p.Name, "out")
	}
}

func readHealthy(s *Snapshot, out samples) {
	ofPools(func(p *poolstatus.Pool) int { return flag(s.Healthy[p.Name]) })(s, out)
}

func readWorkers(s *Snapshot, out samples) {
	for _, p := range s.Pools {
		for state, n := range map[string]int{"starting": p.Starting, "ready": p.Ready, "spare": p.Spare, "draining": p.Draining} {
			out.value(float64(n), p.Name, state)
		}
	}
}

func readReplacements(s *Snapshot, out samples) {
	for _, p := range s.Pools {
		out.value(float64(p.Replaced), p.Name, "failure")
		for _, cause := range []poolstatus.RecycleCause{poolstatus.RecycleAge, poolstatus.RecycleCalls, poolstatus.RecycleMemory, poolstatus.RecycleReload} {
			out.value(float64(p.Recycled[cause]), p.Name, string(cause))
		}
	}
}

func readMemory(s *Snapshot, out samples) {
	sums := map[string]uint64{}
	for _, w := range s.Workers {
		sums[w.Pool] += w.RSS
	}
	ofPools(func(p *poolstatus.Pool) uint64 { return sums[p.Name] })(s, out)
}

func readCPU(s *Snapshot, out samples) {
	ofPools(func(p *poolstatus.Pool) float64 { return s.hub.poolCPU[p.Name] })(s, out)
}

func readEvents(s *Snapshot, out samples) {
	for key, c := range s.hub.events() {
		out.value(float64(c.total.Load()), key.pool, string(key.kind))
	}
}

func readDropped(s *Snapshot, out samples) {
	d := &s.hub.dropped
	for cause, n := range map[string]uint64{
		"not_allowed": d.notAllowed.Load(), "invalid": d.invalid.Load(), "limit": d.limit.Load(), "overflow": d.overflow.Load(),
		"in_worker": d.inWorker.Load(), "span_queue": s.hub.tracer.Dropped(), "export": d.export.Load(),
	} {
		out.value(float64(n), cause)
	}
}

func readNodes(s *Snapshot, out samples) {
	if s.Cluster == nil {
		return
	}
	counts := map[string]int{}
	for _, n := range s.Cluster.Nodes {
		counts[n.Status]++
	}
	for _, status := range []string{"up", "draining", "pausing", "down", "left"} {
		out.value(float64(counts[status]), status)
	}
}

func readForwarded(s *Snapshot, out samples) {
	ofCluster(func(*members.Cluster) uint64 { return s.Forwarded })(s, out)
}
