package activity

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The bounds of a journal. The lengths are in bytes.
const (
	keptLines  = 1000
	maxName    = 256
	maxMessage = 2 << 10
)

// Journal remembers a node's latest log lines, in memory.
type Journal struct {
	// Redact hides the secrets in a value that has the given name, or no name.
	Redact func(name, value string) string

	mu   sync.Mutex // guards the fields below
	last uint64
	// Warnings and errors are kept apart from other lines, so that much printing doesn't push them out.
	// Each list has its oldest entry first.
	warnings, lines []*entry
}

// entry is a line. It's never changed once a journal has it.
type entry struct {
	errdefs.Where

	number          uint64
	at              time.Time
	level           hclog.Level
	message, detail string
}

func (j *Journal) addLine(e *entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.last++
	e.number = j.last
	if e.level >= hclog.Warn {
		j.warnings = push(j.warnings, e, keptLines)
	} else {
		j.lines = push(j.lines, e, keptLines)
	}
}

func push(list []*entry, e *entry, kept int) []*entry {
	if len(list) == kept {
		list[0] = nil
		list = list[1:]
	}
	return append(list, e)
}

func (j *Journal) recentLines() []*entry {
	j.mu.Lock()
	all := slices.Concat(j.warnings, j.lines)
	j.mu.Unlock()
	slices.SortFunc(all, func(a, b *entry) int { return cmp.Compare(a.number, b.number) })
	return all
}

// clean hides secrets before it shortens a text, since half a secret wouldn't be recognized.
func (j *Journal) clean(text string, limit int) string {
	return names.Abridge(j.Redact("", text), limit)
}
