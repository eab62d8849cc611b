package plugin

import "sync"

const (
	// droppedModule is the SDK's logger for the fields that it drops. Each worker names each field of a tool once.
	droppedModule = "snakepit.dropped"
	// maxDroppedLines is how many of its lines are remembered. Further lines are logged for each worker.
	maxDroppedLines = 4096
)

// droppedLines are the lines of droppedModule that a host has logged, so that no later worker repeats them.
type droppedLines struct {
	mu   sync.Mutex // guards seen
	seen map[string]bool
}

// isRepeat remembers an entry of droppedModule, and reports whether it was known. It's false for any other entry.
func (d *droppedLines) isRepeat(e logEntry) bool {
	if e.module != droppedModule {
		return false
	}
	key := clean(e.tool+" "+e.message, maxValue)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.seen[key] {
		return true
	}
	if d.seen == nil {
		d.seen = map[string]bool{}
	}
	if len(d.seen) < maxDroppedLines {
		d.seen[key] = true
	}
	return false
}
