package poolstatus

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Worker is the state of a worker.
type Worker struct {
	ID                       driver.WorkerID
	Pool                     string
	Node                     string
	Process                  driver.Process
	State                    WorkerState
	Slots                    int
	Busy                     int
	Calls                    uint64 // started on it; a call that was tried again elsewhere counts there too
	Errors                   uint64 // of Calls, those that ended with an error
	LastError                errdefs.Reason
	RunTime                  time.Duration // in which its slots were taken; running calls aren't included
	Sessions                 int           // whose home it is
	RSS                      uint64        // resident memory in bytes; zero when it isn't known
	Devices                  []string      // the GPUs that are assigned to it, whole or in part
	Runtime, SDK, Executable string        // as in driver.Description
	StartedAt                time.Time
	NotForked, BufferScope   string // as in driver.Description
	Sandbox                  string // as in driver.Description
	// DeviceMemory is its memory on each GPU in bytes, with that of its descendants. The pool doesn't know it.
	DeviceMemory map[string]uint64
	// Keys names the keyed resources that the worker is expected to have, such as "model(acme)". They are callers' text, and
	// only for operators.
	Keys []string
}

// WorkerState is how far a worker has come. It only ever goes forward: a dead
// worker is replaced, never revived.
type WorkerState string

// The states of a worker.
const (
	WorkerStarting WorkerState = "starting" // launched; takes no calls yet
	WorkerSpare    WorkerState = "spare"    // stands by, to take the place of another one
	WorkerReady    WorkerState = "ready"    // takes calls
	WorkerDraining WorkerState = "draining" // takes no more calls; its running calls may end
	WorkerStopping WorkerState = "stopping" // is being ended; its process still lives
	WorkerDead     WorkerState = "dead"     // its process is gone
)

// RecycleCause is why a worker was replaced although nothing was wrong with it. The
// constants below are the only causes.
type RecycleCause string

// The causes.
const (
	RecycleAge    RecycleCause = "age"
	RecycleCalls  RecycleCause = "calls"
	RecycleMemory RecycleCause = "memory"
	RecycleReload RecycleCause = "reload"
)
