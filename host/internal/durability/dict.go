package durability

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/poolset"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// dict is what the host knows of a session's live dict in a worker. A random number, the stay, names the dict. The
// session's epoch can't do that, since it also changes while a dict stays valid, as when another node adopts the worker.
type dict struct {
	id       driver.SessionID
	member   *pool.Member
	stay     uint64
	latest   atomic.Pointer[Session] // the session, as Sessions.Find has last returned it
	hasJob   atomic.Bool
	isEnding atomic.Bool // the worker is about to be stopped, and runs no further hook

	isPartial atomic.Bool // the worker has said that its last checkpoint lacks a variable
	isEvicted atomic.Bool // evictLingering is putting it to sleep

	isHandedOn     atomic.Bool // it's sealed for a move, and no call has used it since
	failsElsewhere atomic.Bool // another worker couldn't load its checkpoint during a move

	wantedBy atomic.Pointer[pool.Grant] // the latest call on another worker that has asked for the memory
	parked   sync.Map                   // the *pool.Grant of the calls in awaitMove

	// The session's lock guards these.
	failedWrite  *failedWrite // nil: the last checkpoint was recorded
	savedForMove []byte       // what the save hook has given for a move, until calls use the dict again
	saves        uint64       // counts the checkpoints that this host has asked for
	reported     string       // the last trouble that was logged

	awaySince time.Time // when lookAt first found the session gone from this node; only lookAt uses it
	checkedAt time.Time // when lookAt last read whether the record has lost its nodes; only lookAt uses it
	gap       gapSearch // only the holder of hasJob uses it

	mu           sync.Mutex // guards the fields below
	state        dictState
	firstHook    firstHook
	made         progress
	saved        progress      // what the last checkpoint has
	changedAt    time.Time     // the time of the oldest change that no finished or running checkpoint includes; zero: there's none
	unsavedSince time.Time     // the time of the oldest change that no recorded checkpoint includes; only Stats reads it
	notBefore    time.Time     // when a failed job is tried again
	pause        time.Duration // the backoff after the last failed job
	isInherited  bool          // an earlier host may have run calls since the last checkpoint
	promisesSync bool          // the record may have Sync set, so answers must wait for checkpoints
	last         checkpointResult
	storage      storage
	search       roomSearch
	isKeptAwake  bool // see keepAwake
	leftOut      []checkpoint.LeftOut
}

// progress counts what has happened to a dict.
type progress struct {
	calls       uint64 // the calls that have ended
	changes     uint64 // these calls, and whatever else may have changed the dict
	lastHooks   uint64 // the hooks of departures that have begun, and may write to it
	missedHooks uint64 // such hooks that were cut short or skipped
	expectsHook bool   // such a hook is due, and hasn't begun
}

// firstHook says whether the open hook or the restore hook has run on a dict, and whether its writes are counted as a
// change.
type firstHook int

const (
	hookToCome    firstHook = iota
	hookCounted             // the hook has run, and dict.made counts its writes
	hookUncounted           // the hook has run, and its writes are in neither the last checkpoint nor dict.made
)

// checkpointResult is how the last checkpoint has ended.
type checkpointResult int

const (
	checkpointStored checkpointResult = iota
	checkpointFailed
	checkpointTooLarge // a checkpoint since the last success was refused for its size
)

// failedWrite is a checkpoint whose write to the registry has returned an error. The registry may still apply that
// write, until a later one supersedes it.
type failedWrite struct {
	number uint64
	has    progress
}

func newDict(s Session, m *pool.Member, r checkpoint.Record) *dict {
	d := &dict{id: s.ID(), member: m, stay: r.Stay, promisesSync: r.Sync}
	d.setSession(s)
	if r.Asleep {
		d.transition(dictSealed)
	}
	return d
}

func (d *dict) session() Session { return *d.latest.Load() }

func (d *dict) setSession(s Session) { d.latest.Store(&s) }

// settings are the knobs of the session's pool, as they are now.
func (d *dict) settings() checkpoint.Settings { return d.member.Pool().Config().Memory.WithDefaults() }

// markInherited records that the dict may have changes which no host has counted. Its checkpoint is due at once.
func (d *dict) markInherited() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isInherited = true
	d.unsavedSince = time.Now()
	d.made.changes++
	d.changedAt = time.Now().Add(-d.settings().Interval)
}

// noteChange counts one change of the dict, made by the given number of calls. It returns the progress that includes the
// change.
func (d *dict) noteChange(calls uint64, now time.Time) progress {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.made.changes == d.saved.changes {
		d.unsavedSince = now
	}
	d.isKeptAwake = d.isKeptAwake && calls == 0
	d.made.calls += calls
	d.made.changes++
	if d.changedAt.IsZero() {
		d.changedAt = now
	}
	return d.made
}

// countRestore counts the restore hook's writes as a change, once. It's called before the checkpoint on which that hook
// has run is replaced or copied.
func (d *dict) countRestore() {
	d.mu.Lock()
	isUncounted := d.firstHook == hookUncounted
	if isUncounted {
		d.firstHook = hookCounted
	}
	d.mu.Unlock()
	if isUncounted && d.hasHooks() {
		d.noteChange(0, time.Now())
	}
}

// noteFirstHook records that the open hook or the restore hook has succeeded. It never changes hookUncounted to
// hookCounted; only countRestore does.
func (d *dict) noteFirstHook(h firstHook) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.firstHook = max(d.firstHook, h)
}

// isSaved reports whether a recorded checkpoint includes the changes up to p.
func (d *dict) isSaved(p progress) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.saved.changes >= p.changes
}

// unsaved returns the progress since the last checkpoint. isExact is false if an earlier host may have run further
// calls.
func (d *dict) unsaved() (p progress, isExact bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return progress{
		calls: d.made.calls - d.saved.calls, changes: d.made.changes - d.saved.changes,
		lastHooks: d.made.lastHooks - d.saved.lastHooks, missedHooks: d.made.missedHooks - d.saved.missedHooks, expectsHook: d.made.expectsHook,
	}, !d.isInherited
}

// hasUnsavedCalls reports whether the last checkpoint lacks calls, or may lack those of an earlier host.
func (d *dict) hasUnsavedCalls() bool {
	p, isExact := d.unsaved()
	return p.calls > 0 || (p.changes > 0 && !isExact)
}

func (d *dict) isClean() bool {
	p, _ := d.unsaved()
	return p.changes == 0
}

func (d *dict) isFailing() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last != checkpointStored
}

// isDue reports whether a checkpoint must begin now, so that no change waits longer than interval.
func (d *dict) isDue(now time.Time, interval time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changedAt.IsZero() || (d.last != checkpointStored && now.Before(d.notBefore)) {
		return false
	}
	return now.Sub(d.changedAt) >= interval-lookEvery
}

// makeDue makes the checkpoint of the dict's unsaved changes due now, and returns the progress that includes them.
func (d *dict) makeDue() progress {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.changedAt.IsZero() {
		d.changedAt = time.Now().Add(-d.settings().Interval)
	}
	return d.made
}

// holdsAnswers reports whether answers must wait for their checkpoint even in an async pool. They must while the record
// may say Sync. They also wait after a checkpoint has exceeded max_session_memory, since otherwise only the log would
// show that the session isn't saved any more.
func (d *dict) holdsAnswers() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.promisesSync || d.last == checkpointTooLarge
}

// beginCheckpoint returns the progress that a checkpoint starting now will include. isSync says that its record will
// have Sync set.
func (d *dict) beginCheckpoint(isSync bool) progress {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changedAt = time.Time{}
	d.promisesSync = d.promisesSync || isSync
	return d.made
}

// endCheckpoint notes that a checkpoint is recorded in the registry.
func (d *dict) endCheckpoint(has progress, isSync bool, leftOut []checkpoint.LeftOut) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.saved = has
	d.unsavedSince = d.changedAt
	d.promisesSync = isSync
	d.leftOut = leftOut
	d.isInherited = false
	d.last = checkpointStored
	d.notBefore, d.pause = time.Time{}, 0
}

// noteRecord checks whether the registry has applied the last failed write after all, and if so counts its changes as
// saved. The caller has the session's lock.
func (d *dict) noteRecord(r checkpoint.Record) {
	if d.failedWrite == nil || d.failedWrite.number != r.Number {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.saved = d.failedWrite.has
}

// failCheckpoint makes a checkpoint due again.
func (d *dict) failCheckpoint(err error) {
	result := checkpointFailed
	if errdefs.ReasonOf(err) == errdefs.PayloadTooLarge {
		result = checkpointTooLarge
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changedAt = time.Now().Add(-d.settings().Interval)
	d.last = max(d.last, result)
}

// setPromisesSync records whether the record may say Sync.
func (d *dict) setPromisesSync(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.promisesSync = on
}

// postpone delays the dict's next job, with a backoff that doubles, since each attempt may pickle the whole memory. A
// checkpoint that is due is delayed only if the last checkpoint has failed.
func (d *dict) postpone() {
	const shortest, longest = time.Second, time.Minute
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pause = min(max(2*d.pause, shortest), longest)
	d.notBefore = time.Now().Add(d.pause)
}

// isUnused reports whether the dict is untouched as far as this host knows: no call has ended on it, and no open or
// restore hook has run.
func (d *dict) isUnused() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.made.calls == 0 && !d.isInherited && d.firstHook == hookToCome
}

func (d *dict) isPostponed(now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return now.Before(d.notBefore)
}

// keysLeftOut lists the keys that the last checkpoint lacks.
func (d *dict) keysLeftOut() []checkpoint.LeftOut {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.leftOut
}

// maySleep is false if the session would lose something: keys that can't be pickled, or the result of a save
// hook that has failed.
func (d *dict) maySleep() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.leftOut) == 0 && !d.isKeptAwake
}

// keepAwake makes maySleep false until the next call has ended.
func (d *dict) keepAwake() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isKeptAwake = true
}

// isLost reports whether the dict is gone, mostly with its worker.
func (d *dict) isLost() bool { return d.is(dictMissing) || poolset.WorkerHasEnded(d.member) }

// hasHooks reports whether the adapter has hooks, which may change the dict outside of calls.
func (d *dict) hasHooks() bool { return poolset.HasSessionHooks(d.member) }

// awaitsLoad reports whether the dict is sealed for a move, and is kept unchanged until another worker has loaded its
// checkpoint. If that load fails, the session goes on with this dict.
func (d *dict) awaitsLoad() bool { return d.isHandedOn.Load() && d.isClean() && !d.isLost() }

// hasOwnWorker reports whether the worker serves only this session. Its threads and child processes may then change the
// dict and the session's folder between calls.
func (d *dict) hasOwnWorker() bool { return d.member.Pool().Config().Settings.PerSession }

// changesBetweenCalls reports whether a dict may differ from a checkpoint that has all its calls.
func (d *dict) changesBetweenCalls() bool { return d.hasHooks() || d.hasOwnWorker() }

// dictState is the state of a session's memory in a worker. Only dict.transition changes it. A memory without a dict
// is unused or asleep: memory.wake makes a dict, and memory.unload and memory.recordLoss end it.
//
//	no dict ──load──▶ awake ◀──call── sealed ──unload──▶ no dict
//	                    └─────seal─────▶┘
//	any dict ──its worker lacks it──▶ missing ──loss recorded──▶ no dict
type dictState int

const (
	dictAwake   dictState = iota // calls may use it
	dictSealed                   // the record may say Asleep, so no call may use it before the next write
	dictMissing                  // the worker has said that it doesn't have it; that is final
)

// transition changes the state of a dict, unless it's missing. The caller has the session's lock.
func (d *dict) transition(to dictState) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.state != dictMissing {
		d.state = to
	}
}

func (d *dict) is(s dictState) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state == s
}
