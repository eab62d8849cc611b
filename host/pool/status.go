package pool

import (
	"cmp"
	"time"

	"github.com/snakepit-go/snakepit/host/breaker"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/stats"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Status is the state of a pool. Each call is counted once, however often it was
// tried. So Received is the sum of OK, Open and all of Errors.
type Status struct {
	Name           string
	Adapter        string
	Size           int // workers that it should have
	MinSize        int // between these Size follows the load; the same in a pool that is fixed
	MaxSize        int
	Ready          int // workers that can take calls
	Claimed        int // those of them that belong to one session or call
	Starting       int // workers that can't yet
	Spare          int // started workers that stand by
	Draining       int // workers that take no more calls and haven't ended
	Busy           int // slots that run a call, those of ended callers included
	Slots          int // of ready workers, busy ones included
	Queued         int // calls that wait, prefetched ones included
	Received       uint64
	Open           uint64 // calls that have no answer yet
	Calls          uint64 // calls that were started on a worker
	OK             uint64 // calls that ended with a result
	Errors         map[errdefs.Reason]uint64
	Rejected       uint64          // of Errors, those with queue_full
	Retried        uint64          // starts of calls on a worker beyond each one's first
	QueueTime      stats.Histogram // of calls that were started or gave up waiting, not of those refused at once
	RunTime        stats.Histogram // from a call's first start until its caller had the answer
	BytesIn        uint64          // arguments and chunks, from callers
	BytesOut       uint64          // chunks and results, to them
	Replaced       uint64          // workers that followed a dead one in its seat
	Recycled       map[RecycleCause]uint64
	Breaker        breaker.Status
	LastStartError string  // why the newest worker couldn't start; empty when it could
	Events         []Event // the latest 64, the oldest first
	NotForked      string  // as in driver.Description, of one of its workers
	OutdatedSDK    string  // likewise
	Sandbox        string  // the weakest level among its ready workers; empty if one of them has none
}

// WorkerStatus is the state of a worker.
type WorkerStatus struct {
	ID                       driver.WorkerID
	Pool                     string
	Node                     string
	Process                  driver.Process
	State                    WorkerState
	Slots                    int
	Busy                     int
	Calls                    uint64 // started on it; a call that was tried again elsewhere counts there too
	Errors                   uint64 // of Calls, those that ended with an error
	LastError                errdefs.Reason
	RunTime                  time.Duration // in which its slots were taken; running calls aren't included
	Sessions                 int           // whose home it is
	RSS                      uint64        // resident memory in bytes; zero when it isn't known
	Devices                  []string      // that no other worker has
	Runtime, SDK, Executable string        // as in driver.Description
	StartedAt                time.Time
	NotForked, BufferScope   string // as in driver.Description
	Sandbox                  string // as in driver.Description
}

// Status is the present state of the pool.
func (p *Pool) Status() Status {
	t, cfg := p.calls.Totals(), p.Config()
	s := Status{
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
func (m *Member) addTo(s *Status) {
	s.Busy += min(m.busy, m.slots)
	s.Queued += max(m.busy-m.slots, 0)
	if m.claim != nil && !m.gone() {
		s.Size++
	}
	switch m.state {
	case WorkerStarting:
		s.Starting++
	case WorkerSpare:
		s.Spare++
	case WorkerReady:
		s.noteSandbox(m.worker.Description().Sandbox)
		if m.claim != nil {
			s.Claimed++
		}
		s.Slots += m.slots
		s.NotForked = cmp.Or(s.NotForked, m.worker.Description().NotForked)
		s.OutdatedSDK = cmp.Or(s.OutdatedSDK, m.worker.Description().OutdatedSDK)
	case WorkerDraining, WorkerStopping:
		s.Draining++
	case WorkerDead:
	}
}

// noteSandbox takes the level of a ready worker whose slots aren't counted yet.
func (s *Status) noteSandbox(level string) {
	isFirst := s.Slots == 0
	if isFirst || level < s.Sandbox { // the weaker level also sorts first
		s.Sandbox = level
	}
}

// Workers lists the pool's workers by seat, and then the spare ones.
func (p *Pool) Workers() []WorkerStatus {
	p.mu.Lock()
	var list []WorkerStatus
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

func (m *Member) status(worker driver.Worker) WorkerStatus {
	failed, last := m.runs.Errors()
	s := WorkerStatus{
		ID: m.id, Pool: m.pool.name, Node: m.pool.env.Node, Process: m.process, State: m.state,
		Slots: m.slots, Busy: min(m.busy, m.slots), Calls: m.runs.Started(), Errors: failed, LastError: last,
		RunTime: m.runs.Time(), Sessions: m.sessions, StartedAt: m.launched,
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
