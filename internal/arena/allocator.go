package arena

import (
	"slices"
	"sync"
)

// allocator knows which parts of an arena are lent. It takes the first gap that fits, so the
// same few pages are used again and again.
type allocator struct {
	size int

	mu   sync.Mutex // guards lent
	lent []span     // sorted by their start
}

type span struct{ start, end int }

func (a *allocator) take(size int) (span, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// Look for the first gap that fits. It begins at start, and lies before the loan with the index i.
	i, start := 0, 0
	for i < len(a.lent) && a.lent[i].start-start < size {
		start = a.lent[i].end
		i++
	}
	if size > a.size-start {
		return span{}, false
	}
	a.lent = slices.Insert(a.lent, i, span{start, start + size})
	return a.lent[i], true
}

func (a *allocator) free(start int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lent = slices.DeleteFunc(a.lent, func(s span) bool { return s.start == start })
}

// end returns the offset where the last loan ends, or zero if nothing is lent.
func (a *allocator) end() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.lent) == 0 {
		return 0
	}
	return a.lent[len(a.lent)-1].end
}
