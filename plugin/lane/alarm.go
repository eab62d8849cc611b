package lane

import "time"

// alarm tells a lane's calls that their deadlines have passed. It's one timer for all of them, because
// a timer for each wait would be a twentieth of a small call's cost. Lane.mu guards it.
type alarm struct {
	timer *time.Timer // nil: there was no deadline yet
	at    time.Time   // zero: it isn't set
}

// expect has the alarm ring by a deadline, unless that is zero. The lane's mutex is held.
func (l *Lane) expect(deadline time.Time) {
	a := &l.alarm
	if deadline.IsZero() || !a.at.IsZero() && !deadline.Before(a.at) {
		return
	}
	a.at = deadline
	if a.timer == nil {
		a.timer = time.AfterFunc(time.Until(deadline), l.ring)
	} else {
		a.timer.Reset(time.Until(deadline))
	}
}

// ring wakes the waits of overdue calls, and sets the alarm for the next deadline.
func (l *Lane) ring() {
	var overdue []effects
	now := time.Now()
	look := func(s *stream) {
		if s.deadline.IsZero() || now.Before(s.deadline) {
			l.expect(s.deadline)
		} else if !s.overdue.Swap(true) {
			overdue = append(overdue, effects{ready: s.ready, room: s.room})
		}
	}
	l.mu.Lock()
	l.alarm.at = time.Time{}
	for _, c := range l.calls {
		look(&c.stream)
	}
	for _, in := range l.served {
		look(&in.stream)
	}
	l.mu.Unlock()
	for _, e := range overdue {
		e.fire()
	}
}

func (a *alarm) stop() {
	if a.timer != nil {
		a.timer.Stop()
	}
}
