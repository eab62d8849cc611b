package storedjobs

import (
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// bounds remembers the max_running of the tools that were asked for in one window of the shares. So it's never older than the
// list of the pools whose jobs this node takes.
type bounds struct {
	mu     sync.Mutex // guards all below
	window time.Time
	byTool map[toolOfPool]int
}

// maxRunning is jobstore.Config.MaxRunning.
func (l *Layer) maxRunning(pool, tool string) int {
	b, key, window := &l.bounds, toolOfPool{pool, tool}, l.shares.windowStart()
	b.mu.Lock()
	if b.byTool == nil || window.After(b.window) {
		b.window, b.byTool = window, map[toolOfPool]int{}
	}
	known := b.byTool
	most, isKnown := known[key]
	b.mu.Unlock()
	if isKnown {
		return most
	}
	most = l.readMaxRunning(key)
	b.mu.Lock()
	defer b.mu.Unlock()
	known[key] = most
	return most
}

// readMaxRunning returns the lowest limit that the code of a live node declares, since a job may run on any of them.
func (l *Layer) readMaxRunning(key toolOfPool) (lowest int) {
	for _, t := range slices.Concat(l.lookups.OwnTools(), l.lookups.OthersTools()) {
		if t.Pool != key.pool || t.Name != key.tool {
			continue
		}
		if most := toolhints.Of(t.Tool).MaxRunning; most > 0 && (lowest == 0 || most < lowest) {
			lowest = most
		}
	}
	return lowest
}
