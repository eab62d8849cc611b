package confined

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// cpuMeter adds up the CPU time of processes that come and go. It follows each process by itself, since the time
// of a child goes to no parent if that ignores SIGCHLD, or if the shim reaps the child. The zero value is ready.
type cpuMeter struct {
	last map[proc.ID]process
	// counted is the time of the processes that had vanished at the last reading, and that no parent showed yet.
	counted time.Duration
}

// exactSince returns how long one process has run since the last reading, also if that is less than a tick.
// It adds the children that it has reaped meanwhile, although a part of their time may have been counted.
func (m *cpuMeter) exactSince(p process) time.Duration {
	last := m.last[p.ID]
	return max(p.exact-last.exact, 0) + max(p.reaped-last.reaped, 0)
}

// advance returns the time that the processes have used since the last reading.
func (m *cpuMeter) advance(members []process) time.Duration {
	var own, reaped, vanished time.Duration
	present := make(map[proc.ID]process, len(members))
	for _, p := range members {
		own += max(p.own-m.last[p.ID].own, 0)
		reaped += max(p.reaped-m.last[p.ID].reaped, 0)
		present[p.ID] = p
	}
	for id, p := range m.last {
		if _, ok := present[id]; ok {
			continue
		}
		if now, ok := readProcess(id.PID); ok && now.ID == id { // it was missed while it changed parents
			present[id] = p
		} else {
			vanished += p.own + p.reaped
		}
	}
	unseen := reaped - m.counted - vanished
	m.last, m.counted = present, min(max(-unseen, 0), vanished)
	return own + max(unseen, 0)
}
