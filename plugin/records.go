package plugin

import (
	"encoding/json"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
)

// records writes down what becomes of a worker's process, step by step. Without a
// ledger it keeps nothing.
//
// Where a shim keeps the workers, a disk that refuses to write holds up no start. The shim knows
// its workers, ends them after the host's death, and lists them to the next host. A process that
// outlives the shim too still carries its token, by which the next start finds it. So the
// ledger gets the record later, with the next change that the disk takes.
type records struct {
	ledger *ledger.Ledger
	log    hclog.Logger
	shim   bool // there's a shim
	losses losses

	mu   sync.Mutex // guards late, and is held while catchUp writes to the ledger
	late map[driver.WorkerID]lateRecord
}

// lateRecord is what the ledger must still learn of a worker.
type lateRecord struct {
	rec   ledger.Record
	known bool // the ledger has an earlier step of the record already
	ended bool
}

func newRecords(l *ledger.Ledger, log hclog.Logger, shim bool) *records {
	return &records{ledger: l, log: log, shim: shim, late: map[driver.WorkerID]lateRecord{}}
}

// intend is called before the fork, so that no process is ever unknown to both ledger and shim.
func (r *records) intend(rec ledger.Record) error {
	return r.step(rec, newRecord, func() error { return r.ledger.Intend(rec) })
}

// identify records the process that rec has by now.
func (r *records) identify(rec ledger.Record) error {
	return r.step(rec, knownRecord, func() error { return r.ledger.Identify(rec.Worker, rec.Process) })
}

// complete records how to reach the worker.
func (r *records) complete(rec ledger.Record) error {
	return r.step(rec, knownRecord, func() error { return r.ledger.Complete(rec.Worker, rec.Reattach) })
}

// The values for the parameter known of step.
const (
	knownRecord = true
	newRecord   = false
)

// step makes one change of a worker's record, now or later. known says that the ledger should
// have the record already.
func (r *records) step(rec ledger.Record, known bool, write func() error) error {
	if r.ledger == nil {
		return nil
	}
	if r.isLate(rec) {
		r.catchUp()
		return nil
	}
	err := write()
	if r.shim && boltfile.Refused(err) {
		r.postpone(lateRecord{rec: rec, known: known}, err)
		return nil
	}
	r.catchUp()
	return err
}

// isLate reports whether the ledger lacks earlier steps of the worker, and if so keeps rec for
// catchUp to write.
func (r *records) isLate(rec ledger.Record) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	late, ok := r.late[rec.Worker]
	if ok {
		late.rec = rec
		r.late[rec.Worker] = late
	}
	return ok
}

func (r *records) postpone(late lateRecord, why error) {
	r.mu.Lock()
	first := len(r.late) == 0
	r.late[late.rec.Worker] = late
	r.mu.Unlock()
	if first {
		r.log.Warn("the ledger of processes can't be written: workers start all the same, and are recorded later", "error", why)
	}
}

// catchUp writes the late records, until the disk refuses.
func (r *records) catchUp() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, late := range r.late {
		err := r.ledger.Erase(id)
		if err == nil && !late.ended {
			err = r.enter(late.rec)
		}
		if err != nil {
			return
		}
		delete(r.late, id)
	}
}

// restore writes the record of a survivor that the ledger has lost.
func (r *records) restore(rec ledger.Record) error {
	if r.ledger == nil {
		return nil
	}
	if err := r.ledger.Erase(rec.Worker); err != nil { // it may be damaged
		return err
	}
	return r.enter(rec)
}

// enter writes the record of a live process that the ledger doesn't know, with as many steps as rec has.
func (r *records) enter(rec ledger.Record) error {
	if r.ledger == nil {
		return nil
	}
	err := r.ledger.Intend(rec)
	if err == nil && rec.Process.PID > 0 {
		err = r.ledger.Identify(rec.Worker, rec.Process)
	}
	if err == nil && rec.Reattach.Address != "" {
		err = r.ledger.Complete(rec.Worker, rec.Reattach)
	}
	return err
}

// erase forgets a worker whose process is reaped.
func (r *records) erase(id driver.WorkerID) error {
	if !isForkserver(id) {
		r.losses.note(time.Now())
	}
	if r.ledger == nil {
		return nil
	}
	r.mu.Lock()
	late, ok := r.late[id]
	delete(r.late, id)
	r.mu.Unlock()
	if ok && !late.known {
		return nil
	}
	err := r.ledger.Erase(id)
	if r.shim && boltfile.Refused(err) {
		r.postpone(lateRecord{rec: ledger.Record{Worker: id}, known: true, ended: true}, err)
		return nil
	}
	r.catchUp()
	return err
}

// note encodes a record for the shim to keep. A later host whose ledger is gone reads it there.
func note(rec ledger.Record) string {
	b, _ := json.Marshal(rec) // plain fields always encode
	return string(b)
}

// recordOf decodes a shim's note about a worker. A note with another token is ignored.
func recordOf(worker, token, note string) ledger.Record {
	var rec ledger.Record
	if err := json.Unmarshal([]byte(note), &rec); err != nil || rec.Token != token {
		return ledger.Record{Worker: driver.WorkerID(worker), Token: token}
	}
	return rec
}
