package poolstatus

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/stats"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Pool is the state of a pool. Each call is counted once, however often it was
// tried. So Received is the sum of OK, Open and all of Errors.
type Pool struct {
	Name           string
	Adapter        string
	Size           int // workers that it should have
	MinSize        int // between these Size follows the load; the same in a pool that is fixed
	MaxSize        int
	Ready          int // workers that can take calls
	Claimed        int // those of them that belong to one session or call
	Starting       int // workers that can't yet
	Spare          int // started workers that stand by
	Draining       int // workers that take no more calls and haven't ended
	Busy           int // slots that run a call, those of ended callers included
	Slots          int // of ready workers, busy ones included
	Queued         int // calls that wait, prefetched ones included
	Received       uint64
	Open           uint64 // calls that have no answer yet
	Calls          uint64 // calls that were started on a worker
	OK             uint64 // calls that ended with a result
	Errors         map[errdefs.Reason]uint64
	Rejected       uint64          // of Errors, those with queue_full
	Retried        uint64          // starts of calls on a worker beyond each one's first
	QueueTime      stats.Histogram // of calls that were started or gave up waiting, not of those refused at once
	RunTime        stats.Histogram // from a call's first start until its caller had the answer
	BytesIn        uint64          // arguments and chunks, from callers
	BytesOut       uint64          // chunks and results, to them
	Replaced       uint64          // workers that followed a dead one in its seat
	Recycled       map[RecycleCause]uint64
	Breaker        Breaker
	LastStartError string  // why the newest worker couldn't start; empty when it could
	Events         []Event // the latest 64, the oldest first
	NotForked      string  // as in driver.Description, of one of its workers
	OutdatedSDK    string  // likewise
	Sandbox        string  // the weakest level among its ready workers; empty if one of them has none
}

// ReloadProgress is how far a pool's reload has come.
type ReloadProgress struct {
	Pool     string
	Total    int             // workers to replace
	Replaced int             // how many of them have a replacement in service
	Worker   driver.WorkerID // the latest that was replaced; empty: none yet
	// Warning names the sessions that have lost calls with their workers, or the stored jobs that no longer fit. Only a pool's last step has one.
	Warning string
}

// BreakerState says whether a breaker lets calls through.
type BreakerState string

// The states of a breaker.
const (
	BreakerClosed   BreakerState = "closed"    // all calls
	BreakerOpen     BreakerState = "open"      // none
	BreakerHalfOpen BreakerState = "half_open" // a few calls, the probes
)

// Breaker is the state of a breaker at one moment.
type Breaker struct {
	State    BreakerState
	Failures int       // in a row: crashes, hangs and failed starts
	RetryAt  time.Time // when it lets calls through again; zero unless it's open
}
