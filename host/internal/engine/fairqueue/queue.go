package fairqueue

// yieldAtMost is how many entries of higher classes are served before a waiting entry of a lower class, so
// that no class starves. The bound also holds for nested calls, because a host tool may make calls for ever.
const yieldAtMost = 16

// Queue holds entries until they are served. Its zero value is an empty queue.
type Queue[T any] struct {
	rounds [classes]round[T]
	count  int
	spare  []*flowQueue[T]
}

// Len is the number of entries.
func (q *Queue[T]) Len() int { return q.count }

// Push adds an entry, which mustn't be in a queue.
func (q *Queue[T]) Push(e *Entry[T]) {
	e.queue = q
	q.rounds[e.Class].join(e, &q.spare)
	q.count++
}

// Pop removes the entry that is next, and returns its value. It returns the zero value if the queue is empty.
func (q *Queue[T]) Pop() (value T) {
	c := q.next()
	if c == noClass {
		return value
	}
	e := q.rounds[c].turns.Head.Value.entries.Head.Value
	q.Take(e)
	return e.Value
}

// InTurn yields all entries, the next one first: class by class, within a class flow by flow, and each flow's entries in their
// order. The queue mustn't change meanwhile.
func (q *Queue[T]) InTurn(yield func(*Entry[T]) bool) {
	for c := classes - 1; c >= 0; c-- {
		if q.rounds[c].passed >= yieldAtMost && !q.rounds[c].each(yield) {
			return
		}
	}
	for c := range classes {
		if q.rounds[c].passed < yieldAtMost && !q.rounds[c].each(yield) {
			return
		}
	}
}

// Take removes an entry of the queue, and counts that as a turn of its class and its flow. Flows before it keep their places.
func (q *Queue[T]) Take(e *Entry[T]) {
	c := e.Class
	q.rounds[c].passed = 0
	for lower := c + 1; lower < classes; lower++ {
		if q.rounds[lower].turns.count > 0 {
			q.rounds[lower].passed++
		}
	}
	q.count--
	q.rounds[c].take(e, &q.spare)
}

// Nested reports whether an entry of class Nested waits.
func (q *Queue[T]) Nested() bool { return q.rounds[Nested].turns.count > 0 }

// next returns the class whose turn it is, or noClass if the queue is empty. If several classes have been
// passed over yieldAtMost times, the lowest class is next, so that the bound is exact for each.
func (q *Queue[T]) next() Class {
	if q.count == 0 {
		return noClass
	}
	first := noClass
	for c := classes - 1; c >= 0; c-- {
		if q.rounds[c].turns.count == 0 {
			continue
		}
		if q.rounds[c].passed >= yieldAtMost {
			return c
		}
		first = c
	}
	return first
}

// remove takes e out and reports whether it was queued.
func (q *Queue[T]) remove(e *Entry[T]) bool {
	if !q.rounds[e.Class].leave(e, &q.spare) {
		return false
	}
	q.count--
	return true
}

// weight returns the sum of the weights of a class's flows.
func (q *Queue[T]) weight(c Class) int { return q.rounds[c].weight }
