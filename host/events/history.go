package events

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"
)

// Kept is how many events a History remembers. The events that come with calls are kept apart, also up to
// Kept, so that a flood of them doesn't push out the death of a worker.
const Kept = 1000

// History remembers the latest events. Readers have a position in it and no buffer, so a slow
// reader costs nothing. Its zero value is empty.
type History struct {
	mu             sync.Mutex // guards the fields below
	rare, frequent []numbered
	last           int
	added          chan struct{} // closed by the next Add; nil: no reader waits
}

type numbered struct {
	Event

	number int
}

func byNumber(a, b numbered) int { return cmp.Compare(a.number, b.number) }

// Add remembers an event.
func (h *History) Add(e Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := &h.rare
	if e.Kind == Adapter || e.Kind == CallRetried || e.Kind == QueueFull {
		list = &h.frequent
	}
	h.last++
	forgotten := max(len(*list)-Kept+1, 0)
	*list = append((*list)[forgotten:], numbered{e, h.last})
	if h.added != nil {
		close(h.added)
		h.added = nil
	}
}

// Read yields the remembered events, oldest first, and then new ones. It ends with ctx, or when
// end is closed and the events up to then were read.
func (h *History) Read(ctx context.Context, end <-chan struct{}) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		position := -1
		ended := false
		for {
			list, added := h.after(&position)
			for _, e := range list {
				if !yield(e) {
					return
				}
			}
			if ended {
				return
			}
			select {
			case <-added:
			case <-end:
				ended = true
			case <-ctx.Done():
				return
			}
		}
	}
}

// Recent returns the remembered events, oldest first.
func (h *History) Recent() []Event {
	list, _ := h.after(new(-1))
	return list
}

// after returns the events after a position, and advances it. A new reader's position is -1.
func (h *History) after(position *int) (list []Event, added <-chan struct{}) {
	found, last, added := h.find(*position)
	isNewReader := *position < 0
	missed := last - *position - len(found)
	if missed > 0 && !isNewReader {
		list = append(list, Event{Kind: Missed, At: time.Now(), Fields: map[string]string{"count": strconv.Itoa(missed)}})
	}
	slices.SortFunc(found, byNumber)
	for _, e := range found {
		e.Fields = maps.Clone(e.Fields)
		list = append(list, e.Event)
	}
	*position = last
	return list, added
}

func (h *History) find(after int) (found []numbered, last int, added <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, list := range [][]numbered{h.rare, h.frequent} {
		i, _ := slices.BinarySearchFunc(list, numbered{number: after + 1}, byNumber)
		found = append(found, list[i:]...)
	}
	if h.added == nil {
		h.added = make(chan struct{})
	}
	return found, h.last, h.added
}
