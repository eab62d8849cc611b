package fairqueue

// flowQueue holds the entries of one flow in one class. It exists only while it has
// entries, so that the bound on entries is also a bound on flows.
type flowQueue[T any] struct {
	key     Flow
	entries Fifo[*Entry[T]]
	place   Link[*flowQueue[T]] // in its round
	weight  int                 // entries that are served each time the flow has its turn
	left    int                 // entries that the flow may still have served in the present turn
}

// round is a deficit round robin over the flows of one class. Every entry costs one, so
// a flow's deficit is a counter: the first flow has the turn until it has used up its
// weight, or is empty, and then goes to the end.
//
// So between two entries of a flow that always has one waiting, and before the first
// entry of a new flow, no other flow is served more entries than its weight.
type round[T any] struct {
	flows  map[Flow]*flowQueue[T]
	turns  Fifo[*flowQueue[T]]
	weight int // of all flows
	passed int // entries of higher classes that were served while this class had one waiting
}

// keptFlows is how many empty flows a queue keeps for use again, so that callers that
// come and go cost no allocation.
const keptFlows = 256

// join puts an entry at the end of its flow, or at the front if it's to go first.
func (r *round[T]) join(e *Entry[T], spare *[]*flowQueue[T]) {
	f := r.flows[e.Flow]
	if f == nil {
		f = r.begin(e, spare)
	}
	if e.Weight != f.weight { // the configuration has changed
		r.weight += e.Weight - f.weight
		f.weight = e.Weight
		f.left = min(f.left, e.Weight)
	}
	e.flow = f
	e.link.Value = e
	if e.First {
		f.entries.PushFront(&e.link)
	} else {
		f.entries.Push(&e.link)
	}
}

// begin makes the flow whose first entry is e, and gives the flow a place in the round.
func (r *round[T]) begin(e *Entry[T], spare *[]*flowQueue[T]) *flowQueue[T] {
	var f *flowQueue[T]
	if n := len(*spare); n > 0 {
		f = (*spare)[n-1]
		*spare = (*spare)[:n-1]
	} else {
		f = &flowQueue[T]{}
		f.place.Value = f
	}
	f.key, f.weight, f.left = e.Flow, e.Weight, e.Weight
	if r.flows == nil {
		r.flows = map[Flow]*flowQueue[T]{}
	}
	r.flows[f.key] = f
	r.weight += f.weight
	if e.First {
		r.turns.PushFront(&f.place)
	} else {
		r.turns.Push(&f.place)
	}
	return f
}

// each yields the entries flow by flow, and reports whether yield has taken all.
func (r *round[T]) each(yield func(*Entry[T]) bool) bool {
	for f := r.turns.Head; f != nil; f = f.Next() {
		for e := f.Value.entries.Head; e != nil; e = e.Next() {
			if !yield(e.Value) {
				return false
			}
		}
	}
	return true
}

// take removes an entry of the round, at the cost of its flow's turn.
func (r *round[T]) take(e *Entry[T], spare *[]*flowQueue[T]) {
	f := e.flow
	f.entries.Remove(&e.link)
	f.left--
	if f.entries.count == 0 {
		r.end(f, spare)
	} else if f.left == 0 {
		f.left = f.weight
		r.turns.Remove(&f.place)
		r.turns.Push(&f.place)
	}
}

// leave takes an entry out, and reports whether it was here.
func (r *round[T]) leave(e *Entry[T], spare *[]*flowQueue[T]) bool {
	if e.flow == nil || !e.flow.entries.Remove(&e.link) {
		return false
	}
	if e.flow.entries.count == 0 {
		r.end(e.flow, spare)
	}
	return true
}

// end removes an empty flow.
func (r *round[T]) end(f *flowQueue[T], spare *[]*flowQueue[T]) {
	r.turns.Remove(&f.place)
	delete(r.flows, f.key)
	r.weight -= f.weight
	f.key = Flow{}
	if len(*spare) < keptFlows {
		*spare = append(*spare, f)
	}
	if r.turns.count == 0 {
		r.passed = 0
	}
}
