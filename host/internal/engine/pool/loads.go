package pool

// loads is how a claimed worker has fared with the loads of its session's memory. The pool's mutex guards it.
//
// A worker whose loads have all failed has nothing of its session, so a reload ends it: the new code may be able to
// load the memory. Without a reload it stays. A session with saved bytes gets a new home without a call, so ending
// the worker at each failure could go on for ever.
type loads struct {
	running    int
	hasFailed  bool
	hasOldCode bool // a reload has passed the worker over
	mustEnd    bool // the worker is to end, unless a load succeeds first
}

// SkipLoad notes that the grant's call of a session needs no load of the memory.
func (g *Grant) SkipLoad() {
	if !g.member.hasLoaded.Load() { // Each call of a session comes here, and a store would cost other cores their cache line.
		g.member.hasLoaded.Store(true)
	}
}

// BeginLoad notes that the grant's worker loads a session's memory. The caller calls end once, with the load's
// error; nil if the call goes on.
func (g *Grant) BeginLoad() (end func(err error)) {
	m, p := g.member, g.member.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.claim == nil {
		return func(error) {}
	}
	l := &m.claim.loads
	l.running++
	return func(err error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		l.running--
		if err == nil {
			m.hasLoaded.Store(true)
			return
		}
		l.hasFailed = true
		if l.hasOldCode {
			l.mustEnd = true
			p.wakeReconciler()
		}
	}
}

// noteReloaded takes the end of a reload, which has passed the claimed workers over. A load that still runs
// decides about its worker.
func (rec *reconciler) noteReloaded() {
	rec.takeClaimed()
	rec.pool.mu.Lock()
	for _, s := range rec.claimed {
		l := &s.member.claim.loads
		l.hasOldCode = true
		if l.hasFailed && l.running == 0 {
			l.mustEnd = true
		}
	}
	rec.pool.mu.Unlock()
	rec.endUnloaded()
}

func (rec *reconciler) endUnloaded() {
	for _, s := range rec.unloadedClaimed() {
		rec.endSeat(s, drainBound)
	}
}

func (rec *reconciler) unloadedClaimed() (unloaded []*seat) {
	rec.pool.mu.Lock()
	defer rec.pool.mu.Unlock()
	for _, s := range rec.claimed {
		if m := s.member; m.claim.loads.mustEnd && !m.hasLoaded.Load() {
			unloaded = append(unloaded, s)
		}
	}
	return unloaded
}
