package fairqueue

// Pinned is the queue of the entries that only one worker can serve, and that worker's
// choice between them and the queue that all workers share. A nil *Pinned is empty.
//
// Within a class, the two queues take turns. The pinned queue gets as many entries as its flows weigh
// together. The shared queue then gets as many as its flows weigh, divided by the number of workers. So in a
// pool of one worker all flows get equal shares, and in a larger pool neither queue waits for more than a
// round of the other. Of two classes the higher class is served, but after yieldAtMost entries in a row the
// lower class gets a turn.
type Pinned[T any] struct {
	Queue[T]

	pinnedLeft int // pinned entries that are left of this turn
	sharedLeft int // shared entries that are left of this turn
	passed     int // above 0: shared entries passed over because of their class; below 0: pinned ones
}

// Len is the number of entries.
func (p *Pinned[T]) Len() int {
	if p == nil {
		return 0
	}
	return p.count
}

// Nested reports whether an entry of class Nested waits.
func (p *Pinned[T]) Nested() bool { return p != nil && p.Queue.Nested() }

// Preferred reports whether the worker is to serve a pinned entry next, rather than one of
// the shared queue of a pool with that many workers. It counts the choice as made.
func (p *Pinned[T]) Preferred(shared *Queue[T], workers int) bool {
	if p.Len() == 0 {
		return false
	}
	if shared.count == 0 {
		return true
	}
	own, other := p.next(), shared.next()
	if own != other {
		return p.byClass(own < other)
	}
	if p.pinnedLeft == 0 && p.sharedLeft == 0 {
		workers = max(workers, 1)
		p.pinnedLeft = p.weight(own)
		p.sharedLeft = (shared.weight(other) + workers - 1) / workers // rounded up
	}
	if p.pinnedLeft > 0 {
		p.pinnedLeft--
		return true
	}
	p.sharedLeft--
	return false
}

// byClass reports whether the pinned entry is next. It chooses the higher class, unless the lower class has
// been passed over yieldAtMost times. pinned says that the pinned entry has the higher class.
func (p *Pinned[T]) byClass(pinned bool) bool {
	step := -1
	if pinned {
		step = 1
	}
	if p.passed*step < 0 {
		p.passed = 0 // the other queue was served last
	}
	p.passed += step
	if p.passed*step > yieldAtMost {
		p.passed = 0
		return !pinned
	}
	return pinned
}
