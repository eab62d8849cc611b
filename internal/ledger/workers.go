package ledger

import (
	bolt "go.etcd.io/bbolt"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Intend records a worker that is about to be forked: its id, and the token by which a scan
// finds it. It's durable on return. It fails with exists when the id was used before, which
// must never happen.
func (l *Ledger) Intend(r Record) error {
	if err := checkRecord(r); err != nil {
		return err
	}
	r.Incarnation = l.incarnation
	v := newValue()
	putIntent(v, r)
	return l.update(func(tx *bolt.Tx) error {
		b := tx.Bucket([]byte(workersBucket))
		if b.Get([]byte(r.Worker)) != nil {
			return atWorker(r.Worker, errdefs.New(errdefs.Exists, "the ledger has a record of it already"))
		}
		return put(b, string(r.Worker), v)
	})
}

// Identify records the process that a worker became. A second identity of the same
// worker is a conflict: its process can't have changed.
func (l *Ledger) Identify(id driver.WorkerID, p Identity) error {
	if err := checkIdentity("process", p); err != nil {
		return err
	}
	return l.change(id, func(r Record, v value) error {
		if r.Process.PID != 0 && r.Process != p {
			return errdefs.New(errdefs.Conflict, "the ledger has it as process %d, so it can't be recorded as process %d", r.Process.PID, p.PID)
		}
		putIdentity(v, p)
		return nil
	})
}

// Complete records how to reach a worker that has shaken hands, or that this host
// has reattached. A worker without an identity is a conflict.
func (l *Ledger) Complete(id driver.WorkerID, a Reattach) error {
	if err := checkReattach(a); err != nil {
		return err
	}
	a.Incarnation = l.incarnation
	return l.change(id, func(r Record, v value) error {
		if r.Process.PID == 0 {
			return errdefs.New(errdefs.Conflict, "the ledger doesn't know its process yet")
		}
		putReattach(v, a)
		return nil
	})
}

// Erase forgets a worker that is reaped. An unknown id is no error.
func (l *Ledger) Erase(id driver.WorkerID) error {
	return l.update(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte(workersBucket)).Delete([]byte(id))
	})
}

// Records returns every record, sorted by worker id. It includes the records that can't be read,
// which have an Err.
func (l *Ledger) Records() (all []Record, err error) {
	err = l.view(func(tx *bolt.Tx) error {
		all = readWorkers(tx)
		return nil
	})
	return all, err
}

func readWorkers(tx *bolt.Tx) []Record { return rows(tx, workersBucket, recordOf) }

// change rewrites a record that can be read. It keeps fields of later versions.
func (l *Ledger) change(id driver.WorkerID, fn func(Record, value) error) error {
	return l.update(func(tx *bolt.Tx) error {
		b := tx.Bucket([]byte(workersBucket))
		raw := b.Get([]byte(id))
		if raw == nil {
			return atWorker(id, errdefs.New(errdefs.WorkerNotFound, "the ledger has no record of it"))
		}
		r := recordOf([]byte(id), raw)
		if r.Err != nil {
			return atWorker(id, errdefs.Wrap(errdefs.Internal, r.Err, "its record in the ledger can't be read, so it can't be updated"))
		}
		v, err := parseValue(raw)
		if err == nil {
			err = fn(r, v)
		}
		if err != nil {
			return atWorker(id, err)
		}
		return put(b, string(id), v)
	})
}

func put(b *bolt.Bucket, key string, v value) error {
	raw, err := v.bytes()
	if err != nil {
		return err
	}
	return b.Put([]byte(key), raw)
}
