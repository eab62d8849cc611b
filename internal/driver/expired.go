package driver

import "container/list"

// ExpiredSessions remembers the ids of the sessions that expired last, for a [Registry]. It
// isn't safe for concurrent use.
type ExpiredSessions struct {
	max   int
	byID  map[SessionID]*list.Element
	order *list.List // of SessionID, oldest first
}

// NewExpiredSessions returns an empty memory for at most limit ids, which is at least 1.
func NewExpiredSessions(limit int) *ExpiredSessions {
	return &ExpiredSessions{max: max(limit, 1), byID: map[SessionID]*list.Element{}, order: list.New()}
}

// Len is the number of ids.
func (e *ExpiredSessions) Len() int { return len(e.byID) }

// Has reports whether a session of this id has expired.
func (e *ExpiredSessions) Has(id SessionID) bool { return e.byID[id] != nil }

// Add remembers an id. When there are too many, it forgets the oldest. An id that is there
// keeps its place.
func (e *ExpiredSessions) Add(id SessionID) {
	if e.Has(id) {
		return
	}
	if len(e.byID) >= e.max {
		oldest := e.order.Front()
		e.Remove(idOf(oldest))
	}
	e.byID[id] = e.order.PushBack(id)
}

// Remove forgets an id, if it's there.
func (e *ExpiredSessions) Remove(id SessionID) {
	if at := e.byID[id]; at != nil {
		e.order.Remove(at)
		delete(e.byID, id)
	}
}

// OldestFirst lists the ids in the order in which they came.
func (e *ExpiredSessions) OldestFirst() []SessionID {
	all := make([]SessionID, 0, len(e.byID))
	for at := e.order.Front(); at != nil; at = at.Next() {
		all = append(all, idOf(at))
	}
	return all
}

func idOf(at *list.Element) SessionID {
	id, _ := at.Value.(SessionID) // only Add puts something there
	return id
}

// Clone is a copy that doesn't change with e.
func (e *ExpiredSessions) Clone() *ExpiredSessions {
	c := NewExpiredSessions(e.max)
	for at := e.order.Front(); at != nil; at = at.Next() {
		c.Add(idOf(at))
	}
	return c
}
