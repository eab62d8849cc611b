package activity

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The bounds of a journal. The lengths are in bytes.
const (
	keptErrors = 200
	keptLines  = 1000
	maxName    = 256
	maxCall    = 2 * maxName // a job's id has a prefix here
	maxMessage = 2 << 10
	maxTrace   = 8 << 10
)

// Journal remembers a node's latest failed calls and log lines, in memory.
type Journal struct {
	// Redact hides the secrets in a value that has the given name, or no name.
	Redact func(name, value string) string

	mu     sync.Mutex // guards the fields below
	last   uint64
	errors []*entry // each list has its oldest entry first
	// Warnings and errors are kept apart from other lines, so that much printing doesn't push them out.
	warnings, lines []*entry
}

// entry is a failed call or a line. It's never changed once a journal has it.
type entry struct {
	errdefs.Where

	number, count           uint64
	at                      time.Time
	level                   hclog.Level
	reason, message, detail string
	traceback               string // detail, if that is a traceback
}

// AddFailure remembers a failed call. An error that repeats with the same traceback takes one place, so that an
// overload doesn't push the other errors out.
func (j *Journal) AddFailure(where errdefs.Where, err error) {
	failure := errdefs.Of(err)
	var traceback string
	if failure.Exception != nil {
		traceback = j.clean(failure.Exception.Traceback, maxTrace)
	}
	for _, name := range []*string{&where.Pool, &where.Tool, &where.Session} {
		*name = shorten(*name, maxName)
	}
	where.Call = shorten(where.Call, maxCall)
	e := &entry{
		Where: where, count: 1, at: time.Now(), reason: shorten(string(failure.Reason), maxName),
		message: j.clean(failure.Message, maxMessage), traceback: traceback,
		detail: cmp.Or(traceback, j.clean(failure.Hint, maxTrace)),
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.last++
	e.number = j.last
	if i := slices.IndexFunc(j.errors, e.repeats); i >= 0 {
		e.number, e.count = j.errors[i].number, j.errors[i].count+1
		j.errors = slices.Delete(j.errors, i, i+1)
	}
	j.errors = push(j.errors, e, keptErrors)
}

func (e *entry) repeats(other *entry) bool {
	return e.message == other.message && e.reason == other.reason && e.Tool == other.Tool && e.Pool == other.Pool && e.traceback == other.traceback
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

func (j *Journal) recentErrors() []*entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.errors)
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
	return shorten(j.Redact("", text), limit)
}

// shorten leaves out the middle of a long text, since a traceback has its cause at the end. The result is
// valid UTF-8, and keeps no larger string alive.
func shorten(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit/2] + " … " + text[len(text)-limit/2:]
	}
	return strings.Clone(strings.ToValidUTF8(text, "?"))
}
