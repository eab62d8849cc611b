package pool

import (
	"cmp"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Status is the present state of the pool.
func (p *Pool) Status() poolstatus.Pool {
	t, cfg := p.calls.Totals(), p.Config()
	s := poolstatus.Pool{
		Name: p.name, Adapter: cfg.Command.Adapter, Recycled: p.recycled.Counts(),
		Received: t.Received, Open: t.Open, Calls: t.Calls, OK: t.OK, Errors: t.Errors, Rejected: t.Errors[errdefs.QueueFull],
		Retried: t.Retried, QueueTime: t.QueueTime, RunTime: t.RunTime, BytesIn: t.BytesIn, BytesOut: t.BytesOut,
	}
	s.MinSize, s.MaxSize = cfg.Size, cfg.Size
	if cfg.Scale.Max > 0 {
		s.MinSize, s.MaxSize = cfg.Scale.Min, cfg.Scale.Max
	}
	if cfg.Settings.PerSession {
		s.MaxSize = cfg.most()
	}
	s.Breaker = p.breaker.Status()
	s.Events = p.event.latest()
	p.mu.Lock()
	defer p.mu.Unlock()
	s.Size = p.want
	s.Ready = p.ready
	s.Queued = p.waiting
	s.Replaced = p.replaced
	if err := cmp.Or(p.missingPathError(), p.startErr); err != nil {
		s.LastStartError = err.Error()
	}
	for _, m := range p.members {
		m.addTo(&s)
	}
	for _, sp := range p.spares {
		sp.member.addTo(&s)
	}
	return s
}

// addTo adds a worker and its slots; the pool's mutex is held.
func (m *Member) addTo(s *poolstatus.Pool) {
	s.Busy += min(m.busy, m.slots)
	s.Queued += max(m.busy-m.slots, 0)
	if m.claim != nil && !m.gone() {
		s.Size++
	}
	switch m.state {
	case poolstatus.WorkerStarting:
		s.Starting++
	case poolstatus.WorkerSpare:
		s.Spare++
	case poolstatus.WorkerReady:
		noteSandbox(s, m.worker.Description().Sandbox)
		if m.claim != nil {
			s.Claimed++
		}
		s.Slots += m.slots
		s.NotForked = cmp.Or(s.NotForked, m.worker.Description().NotForked)
		s.OutdatedSDK = cmp.Or(s.OutdatedSDK, m.worker.Description().OutdatedSDK)
	case poolstatus.WorkerDraining, poolstatus.WorkerStopping:
		s.Draining++
	case poolstatus.WorkerDead:
	}
}

// noteSandbox takes the level of a ready worker whose slots aren't counted yet.
func noteSandbox(s *poolstatus.Pool, level string) {
	isFirst := s.Slots == 0
	if isFirst || level < s.Sandbox { // the weaker level also sorts first
		s.Sandbox = level
	}
}

// Workers lists the pool's workers by seat, and then the spare ones.
func (p *Pool) Workers() []poolstatus.Worker {
	p.mu.Lock()
	var list []poolstatus.Worker
	var weighers []driver.Supervised
	for _, m := range p.members {
		list = append(list, m.status(m.worker))
		weighers = append(weighers, m.started())
	}
	for _, s := range p.spares {
		list = append(list, s.member.status(s.worker))
		weighers = append(weighers, s.member.started())
	}
	p.mu.Unlock()
	for i, w := range weighers {
		if w != nil {
			list[i].RSS = w.RSS()
		}
	}
	return list
}

func (m *Member) status(worker driver.Worker) poolstatus.Worker {
	failed, last := m.runs.Errors()
	s := poolstatus.Worker{
		ID: m.id, Pool: m.pool.name, Node: m.pool.env.Node, Process: m.process, State: m.state,
		Slots: m.slots, Busy: min(m.busy, m.slots), Calls: m.runs.Started(), Errors: failed, LastError: last,
		RunTime: m.runs.Time(), Sessions: m.sessions, StartedAt: m.launched, Keys: m.keyLabels(),
	}
	if worker != nil {
		d := worker.Description()
		s.Runtime, s.SDK, s.Executable = d.Runtime, d.SDK, d.Executable
		s.NotForked, s.BufferScope, s.Sandbox = d.NotForked, d.BufferScope, d.Sandbox
	}
	if d := m.started(); d != nil {
		s.Devices = d.Devices()
	}
	return s
}
