// Package quota limits the requests of callers that aren't known in advance, such as the subjects of
// JWTs and IP addresses. Its memory is bounded however many callers there are.
//
// A [Subject] ties the bearer of a JWT to its quota.
package quota

import (
	"hash/maphash"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	shards = 64
	// shardSize is the number of callers from which on a shard forgets an idle caller for each new one.
	shardSize = 1024
)

// Table gives each caller the same limits. It's safe for concurrent use.
type Table struct {
	perSecond float64
	atOnce    int
	seed      maphash.Seed
	shards    [shards]shard
}

type shard struct {
	mu      sync.Mutex // guards callers and their entries
	callers map[string]*usage
}

type usage struct {
	limiter *rate.Limiter // nil: no limit
	running int
}

// New makes a table. A limit of zero is no limit.
func New(perSecond float64, atOnce int) *Table {
	t := &Table{perSecond: perSecond, atOnce: atOnce, seed: maphash.MakeSeed()}
	for i := range t.shards {
		t.shards[i].callers = map[string]*usage{}
	}
	return t
}

// Enter counts a request until Leave, or fails with rate_limited.
func (t *Table) Enter(caller string) error {
	s := t.shardOf(caller)
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.callers[caller]
	if u == nil {
		s.makeRoom()
		u = t.newUsage()
		s.callers[caller] = u
	}
	if t.atOnce > 0 && u.running >= t.atOnce {
		return errdefs.New(errdefs.RateLimited, "%s may have %d requests at once", caller, t.atOnce)
	}
	if u.limiter != nil && !u.limiter.Allow() {
		e := errdefs.New(errdefs.RateLimited, "%s may make %g requests a second", caller, t.perSecond)
		e.RetryAfter = time.Duration(float64(time.Second) / t.perSecond)
		return e
	}
	u.running++
	return nil
}

// Leave ends a request that Enter has counted.
func (t *Table) Leave(caller string) {
	s := t.shardOf(caller)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callers[caller].running--
}

func (t *Table) shardOf(caller string) *shard {
	return &t.shards[maphash.String(t.seed, caller)%shards]
}

func (t *Table) newUsage() *usage {
	if t.perSecond == 0 {
		return &usage{}
	}
	return &usage{limiter: rate.NewLimiter(rate.Limit(t.perSecond), int(math.Ceil(t.perSecond)))}
}

func (s *shard) makeRoom() {
	for caller, u := range s.callers {
		if len(s.callers) < shardSize {
			return
		}
		if u.running == 0 {
			delete(s.callers, caller)
		}
	}
}
