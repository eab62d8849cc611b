package sqlstore

import (
	"sync/atomic"
	"time"
)

// clock tells PostgreSQL's time between two transactions, whatever this node's wall clock says. Until it's set, and so for
// SQLite, it's the wall clock. Only a transaction's own time decides whether a job starts or expires.
type clock struct{ last atomic.Pointer[reading] }

type reading struct {
	micros int64
	at     time.Time // only its monotonic part counts
}

func (c *clock) set(micros int64) { c.last.Store(&reading{micros, time.Now()}) }

func (c *clock) now() int64 {
	if r := c.last.Load(); r != nil {
		return r.micros + time.Since(r.at).Microseconds()
	}
	return time.Now().UnixMicro()
}

// Now implements jobstore.Store.
func (s *store) Now() time.Time { return time.UnixMicro(s.clock.now()) }
