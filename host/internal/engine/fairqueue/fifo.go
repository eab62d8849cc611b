package fairqueue

// Fifo is a list in order of arrival. Every operation takes constant time and
// allocates nothing, since an element carries its own [Link].
type Fifo[T any] struct {
	Head, Tail *Link[T]
	count      int
}

// Link is an element's place in a Fifo. It's in one list at most.
type Link[T any] struct {
	Value      T
	prev, next *Link[T]
	in         *Fifo[T] // nil: in none
}

// Next returns the link behind l, or nil if l is the last link.
func (l *Link[T]) Next() *Link[T] { return l.next }

// Prev returns the link before l, or nil if l is the first link.
func (l *Link[T]) Prev() *Link[T] { return l.prev }

// Listed reports whether l is in a list.
func (l *Link[T]) Listed() bool { return l.in != nil }

// Leave takes l out of its list, if it's in one.
func (l *Link[T]) Leave() {
	if l.in != nil {
		l.in.Remove(l)
	}
}

// Len is the number of elements.
func (f *Fifo[T]) Len() int { return f.count }

// Push puts l at the end. l must not be in a list.
func (f *Fifo[T]) Push(l *Link[T]) {
	l.in, l.prev, l.next = f, f.Tail, nil
	if f.Tail == nil {
		f.Head = l
	} else {
		f.Tail.next = l
	}
	f.Tail = l
	f.count++
}

// PushFront puts l before all others. l must not be in a list.
func (f *Fifo[T]) PushFront(l *Link[T]) {
	l.in, l.prev, l.next = f, nil, f.Head
	if f.Head == nil {
		f.Tail = l
	} else {
		f.Head.prev = l
	}
	f.Head = l
	f.count++
}

// InsertAfter puts l behind mark, or before all others if mark is nil. l must not be in a list.
func (f *Fifo[T]) InsertAfter(l, mark *Link[T]) {
	switch mark {
	case nil:
		f.PushFront(l)
	case f.Tail:
		f.Push(l)
	default:
		l.in, l.prev, l.next = f, mark, mark.next
		mark.next.prev, mark.next = l, l
		f.count++
	}
}

// Pop removes and returns the first link. It returns nil if the list is empty.
func (f *Fifo[T]) Pop() *Link[T] {
	l := f.Head
	if l != nil {
		f.Remove(l)
	}
	return l
}

// Remove takes l out and reports whether it was in this list.
func (f *Fifo[T]) Remove(l *Link[T]) bool {
	if l.in != f {
		return false
	}
	if l.prev == nil {
		f.Head = l.next
	} else {
		l.prev.next = l.next
	}
	if l.next == nil {
		f.Tail = l.prev
	} else {
		l.next.prev = l.prev
	}
	l.in, l.prev, l.next = nil, nil, nil
	f.count--
	return true
}
