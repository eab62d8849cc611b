package durability

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// dict is the host's record of a session's live memory in one worker. The dict's id is a random number, called its stay.
// The session's epoch can't serve as the id, since the epoch may change while the dict remains valid, as when another node
// adopts the worker.
type dict struct {
	id       driver.SessionID
	member   *pool.Member
	stay     uint64
	isLocal  bool                    // the session never leaves its node
	latest   atomic.Pointer[Session] // the session, as Sessions.Find has last returned it
	hasJob   atomic.Bool
	isEnding atomic.Bool // the worker is about to be stopped, and runs no further hook

	isPartial atomic.Bool // the last checkpoint lacks a variable of an interpreter session, as the worker has said
	isEvicted atomic.Bool // evictLingering is putting the session to sleep

	isHandedOn     atomic.Bool // the dict is sealed for a move to another worker, and no call has used it since
	failsElsewhere atomic.Bool // another worker couldn't load the dict's checkpoint during a move

	wantedBy atomic.Pointer[pool.Grant] // the latest call on another worker that has asked for the memory
	parked   sync.Map                   // a set of *pool.Grant: the calls that are blocked in awaitMove

	agenda *agenda
	dueAt  atomic.Int64 // the tick under which the agenda lists the dict

	askers  askers
	changes changes

	// unconfirmed is the serial of a recorded checkpoint that has come with a result, until the worker is told; else zero.
	unconfirmed atomic.Uint64

	// The session's lock guards the next six fields.
	failedWrite    *failedWrite // the last checkpoint, if writing it to the registry has failed; otherwise nil
	savedForMove   []byte       // the save hook's result for a move; cleared when calls use the dict again
	saves          uint64       // counts the checkpoints that this host has asked for
	hadFilesAt     time.Time    // when hasFiles last found all files
	recordedSerial uint64       // of the last patch that went to the registry or the store
	reported       string       // the problem that was logged last, so that it isn't logged again

	awaySince time.Time // when lookAt first found the session gone from this node; only lookAt uses it
	checkedAt time.Time // when checkForLoss last read the session's record; only lookAt uses it
	gap       gapSearch // only the goroutine that has set hasJob uses it

	mu           sync.Mutex // guards the fields below
	state        dictState
	firstHook    firstHook
	made         progress
	saved        progress      // the value of made that the last recorded checkpoint includes
	changedAt    time.Time     // when the oldest change outside any finished or running checkpoint was made; zero if none
	lastChangeAt time.Time     // when the newest change was counted
	unsavedSince time.Time     // when the oldest change outside any recorded checkpoint was made; see unsavedFor
	notBefore    time.Time     // the earliest time at which a failed job is tried again
	pause        time.Duration // the backoff after the last failed job
	isInherited  bool          // an earlier host may have run calls since the last checkpoint
	promisesSync bool          // the record may have Sync set, so answers must wait for checkpoints
	last         checkpointResult
	storage      storage
	search       roomSearch
	isKeptAwake  bool // the save hook has failed, so the session mustn't sleep before its next call
	leftOut      []checkpoint.LeftOut
}

// progress counts the calls and hooks that may have changed a dict. Comparing two counts shows what a checkpoint lacks.
type progress struct {
	calls       uint64 // the calls that have ended
	changes     uint64 // the ended calls, plus all other events that may have changed the dict
	lastHooks   uint64 // the save, close and stop hooks that have begun; they may write to the dict
	missedHooks uint64 // the save, close and stop hooks that were cut short or skipped
	expectsHook bool   // a save, close or stop hook is due, and hasn't begun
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

func (k *Keeper) newDict(s Session, m *pool.Member, r checkpoint.Record) *dict {
	d := &dict{agenda: k.agenda, id: s.ID(), member: m, stay: r.Stay, isLocal: s.State().Record.Local(), promisesSync: r.Sync}
	d.setSession(s)
	if r.Asleep {
		d.transition(dictSealed)
	}
	return d
}

func (d *dict) session() Session { return *d.latest.Load() }

func (d *dict) setSession(s Session) { d.latest.Store(&s) }

// settings returns the current memory settings of the session.
func (d *dict) settings() checkpoint.Settings {
	return d.member.Pool().Config().Memory.For(d.isLocal)
}

// markInherited records that the dict may have changes which no host has counted, and makes a checkpoint due at once.
func (d *dict) markInherited() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isInherited = true
	d.unsavedSince = time.Now()
	d.made.changes++
	d.changedAt = time.Now().Add(-d.settings().Interval)
}

// noteChange counts one change of the dict that is no call's end.
func (d *dict) noteChange(now time.Time) { d.noteChangeAfter(0, now) }

// noteChangeAfter counts one change of the dict, and adds calls to the number of ended calls. It returns the new counts, and
// when the change before this one was counted.
func (d *dict) noteChangeAfter(calls uint64, now time.Time) (_ progress, previous time.Time) {
	defer d.agenda.lookSoon(d)
	d.mu.Lock()
	defer d.mu.Unlock()
	previous = d.lastChangeAt
	if now.After(previous) {
		d.lastChangeAt = now
	}
	if d.made.changes == d.saved.changes {
		d.unsavedSince = now
	}
	d.isKeptAwake = d.isKeptAwake && calls == 0
	d.made.calls += calls
	d.made.changes++
	if d.changedAt.IsZero() {
		d.changedAt = now
	}
	return d.made, previous
}

// countRestore counts the restore hook's writes as a change of the dict, unless they're counted already. It must be called
// before the checkpoint that the hook started from is replaced or copied, since the hook can't be run on it again then.
func (d *dict) countRestore() {
	d.mu.Lock()
	isUncounted := d.firstHook == hookUncounted
	if isUncounted {
		d.firstHook = hookCounted
	}
	d.mu.Unlock()
	if isUncounted && d.hasHooks() {
		d.noteChange(time.Now())
	}
}

// noteFirstHook records that the open hook or the restore hook has succeeded. It never changes hookUncounted to
// hookCounted; only countRestore does.
func (d *dict) noteFirstHook(h firstHook) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.firstHook = max(d.firstHook, h)
}

// counted returns the counts of all changes so far.
func (d *dict) counted() progress {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.made
}

func (d *dict) savedProgress() progress {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.saved
}

// isSaved reports whether a recorded checkpoint includes all changes counted in p.
func (d *dict) isSaved(p progress) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.saved.changes >= p.changes
}

// unsaved returns the counts of the calls, changes and hooks since the last checkpoint. isExact is false if an earlier
// host may have run further calls.
func (d *dict) unsaved() (p progress, isExact bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return progress{
		calls: d.made.calls - d.saved.calls, changes: d.made.changes - d.saved.changes,
		lastHooks: d.made.lastHooks - d.saved.lastHooks, missedHooks: d.made.missedHooks - d.saved.missedHooks, expectsHook: d.made.expectsHook,
	}, !d.isInherited
}

// hasUnsavedCalls reports whether calls have run since the last checkpoint, or may have run under an earlier host.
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

// makeDue makes a checkpoint due now if the dict has unsaved changes. It returns the counts of all changes so far, which
// the caller can pass to isSaved.
func (d *dict) makeDue() progress {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.changedAt.IsZero() {
		d.changedAt = time.Now().Add(-d.settings().Interval)
	}
	return d.made
}

// holdsAnswers reports whether a call's answer must wait for its checkpoint even in a pool with async durability. Answers
// wait while the session's record may still have Sync set. They also wait after a checkpoint has exceeded
// max_session_memory, since otherwise only the log would show that the session isn't saved any more.
func (d *dict) holdsAnswers() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.promisesSync || d.last == checkpointTooLarge
}

// beginCheckpoint notes that a checkpoint starts now, and returns the counts of the changes that it will include. isSync
// says that the checkpoint's record will have Sync set.
func (d *dict) beginCheckpoint(isSync bool) progress {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changedAt = time.Time{}
	d.promisesSync = d.promisesSync || isSync
	return d.made
}

// callOffCheckpoint undoes beginCheckpoint for a checkpoint that the worker hasn't begun. The checkpoint stays due.
func (d *dict) callOffCheckpoint() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changedAt = time.Now().Add(-d.settings().Interval)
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

// noteRecord checks whether the record r comes from d.failedWrite, which means that the registry has applied that write
// despite its error. If so, the write's changes count as saved. The caller holds the session's lock.
func (d *dict) noteRecord(r checkpoint.Record) {
	if d.failedWrite == nil || d.failedWrite.number != r.Number {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.saved = d.failedWrite.has
}

// failCheckpoint notes that a checkpoint has failed with err, and makes a new checkpoint due.
func (d *dict) failCheckpoint(err error) {
	result := checkpointFailed
	if reason := errdefs.ReasonOf(err); reason == errdefs.PayloadTooLarge || reason == errdefs.SessionQuota {
		result = checkpointTooLarge
	}
	d.changes.forget()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changedAt = time.Now().Add(-d.settings().Interval)
	d.last = max(d.last, result)
}

// setPromisesSync notes whether the session's record in the registry may have Sync set.
func (d *dict) setPromisesSync(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.promisesSync = on
}

// postpone delays the dict's next background job. The delay doubles each time, since each attempt may pickle the whole
// memory. The delay applies to a due checkpoint only if the previous checkpoint has failed.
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

// isSettled reports whether the dict waits for no checkpoint, no retry of a job, and no move to a node with room.
func (d *dict) isSettled(now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changedAt.IsZero() && !now.Before(d.notBefore) && d.storage == storedHere
}

// keysLeftOut lists the keys that are missing from the last checkpoint because they couldn't be pickled.
func (d *dict) keysLeftOut() []checkpoint.LeftOut {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.leftOut
}

// maySleep reports whether the session can be put to sleep without losing data. It's false if the dict has keys that can't
// be pickled, or if the session's save hook has failed since the last call.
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

// isLost reports whether the dict is gone: its worker has ended, or has said that it doesn't have the dict.
func (d *dict) isLost() bool { return d.is(dictMissing) || poolset.WorkerHasEnded(d.member) }

// hasHooks reports whether the adapter has hooks, which may change the dict outside of calls.
func (d *dict) hasHooks() bool { return poolset.HasSessionHooks(d.member) }

// awaitsLoad reports whether the dict is sealed for a move, and is kept unchanged until another worker has loaded its
// checkpoint. If that load fails, the session goes on with this dict.
func (d *dict) awaitsLoad() bool { return d.isHandedOn.Load() && d.isClean() && !d.isLost() }

// hasOwnWorker reports whether the worker serves only this session. Its threads and child processes may then change the
// dict and the session's folder between calls.
func (d *dict) hasOwnWorker() bool { return d.member.Pool().Config().Settings.PerSession }

// changesBetweenCalls reports whether the dict can change while no call runs: through hooks, or through the threads of a
// worker that serves only this session.
func (d *dict) changesBetweenCalls() bool { return d.hasHooks() || d.hasOwnWorker() }

// dictState is the state of a session's memory in a worker. Only dict.transition changes the state. A session has no dict
// while its memory is unused or asleep. memory.wake creates the dict, and memory.unload or memory.recordLoss removes it.
//
//	no dict ──load──▶ awake ◀──call── sealed ──unload──▶ no dict
//	                    └─────seal─────▶┘
//	any dict ──its worker lacks it──▶ missing ──loss recorded──▶ no dict
type dictState int

const (
	dictAwake   dictState = iota // calls may use the dict
	dictSealed                   // the record may say Asleep, so no call may use the dict until a write clears that flag
	dictMissing                  // the worker has said that it doesn't have the dict; this state is final
)

// transition sets the dict's state, except that dictMissing never changes. The caller holds the session's lock.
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
