package callids

import (
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	// maxCredit bounds what quick calls save up, so that one call of half this length ends it.
	maxCredit = time.Second
	// maxToolsTimed bounds the names of tools, which reloads may change without end.
	maxToolsTimed = 1024
)

// quickTools knows the tools whose calls gain nothing by running on another node. A call earns its tool
// twice the time that its claim took, which stands for a way to another node at the present load. It
// spends the time that it waited for a worker and ran. So a growing queue ends the credit too.
type quickTools struct {
	mu     sync.Mutex // guards credit
	credit map[toolName]time.Duration
}

type toolName struct{ pool, tool string }

func (q *quickTools) note(r driver.Request, claiming, running time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.credit == nil || len(q.credit) > maxToolsTimed {
		q.credit = map[toolName]time.Duration{}
	}
	name := toolName{r.Pool, r.Tool}
	earned := min(2*claiming, maxCredit/20) // a claim may have waited for an election
	q.credit[name] = min(max(q.credit[name]+earned-running, 0), maxCredit)
}

func (q *quickTools) has(r driver.Request) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.credit[toolName{r.Pool, r.Tool}] > maxCredit/2
}

// IsQuickHere reports whether a named call is best run on this node, instead of the one that [Choose]
// picks. New sessions still spread over the nodes, and so do results once they take much memory.
func (t *Table) IsQuickHere(r driver.Request) bool {
	return r.Session == "" && t.quick.has(r) && t.kept.Room() > t.cfg.ResultMemory*3/4
}
