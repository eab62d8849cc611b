package poolstatus

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// EventKind is what happened. The constants below are the only kinds.
type EventKind string

// The kinds of events.
const (
	EventWorkerReady    EventKind = "worker_ready"    // entered service
	EventWorkerDied     EventKind = "worker_died"     // ended by itself
	EventWorkerKilled   EventKind = "worker_killed"   // by the host: it hung, its calls didn't stop, or an operator wanted it
	EventWorkerHung     EventKind = "worker_hung"     // left its probes unanswered
	EventWorkerTainted  EventKind = "worker_tainted"  // isn't used again, because of how it or a call on it ended
	EventWorkerRecycled EventKind = "worker_recycled" // replaced for a RecycleCause
	EventStartFailed    EventKind = "start_failed"    // a worker couldn't start
	EventPoolGrown      EventKind = "pool_grown"
	EventPoolShrunk     EventKind = "pool_shrunk"
	EventPoolReloaded   EventKind = "pool_reloaded"
	EventReloadFailed   EventKind = "reload_failed" // the old workers serve on
	EventQueueFull      EventKind = "queue_full"    // at most one a second
	EventCallRetried    EventKind = "call_retried"
	EventBreakerOpened  EventKind = "breaker_opened"
	EventBreakerHalf    EventKind = "breaker_half_open"
	EventBreakerClosed  EventKind = "breaker_closed"
)

// Event is something that happened to a pool or to one of its workers.
type Event struct {
	Kind   EventKind
	At     time.Time // for people; no decision depends on it
	Pool   string
	Worker driver.WorkerID // empty: the pool as a whole
	Reason errdefs.Reason  // empty: none
	Detail string          // one line; cut at 512 bytes
}
