package bucket

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// table has the lock, and the outcome of the latest backup under the URL of each backup_dir. Its name has
	// the number of the records' format.
	table   = "backups.1"
	lockKey = "lock"

	// The holder stops before another node takes the lock: renewEvery + registryWait < abandonedAfter.
	renewEvery     = 3 * time.Second
	registryWait   = 12 * time.Second // outlasts an election
	abandonedAfter = 20 * time.Second
	releaseWait    = 2 * time.Second
)

// Registry is the part of a cluster.Node that the lock needs.
type Registry interface {
	Records() replicated.RecordStore
	Consistent(ctx context.Context) error
}

// lockRecord is the lock in the registry.
type lockRecord struct {
	Lineage    string `json:"lineage"`
	Generation uint64 `json:"generation"` // a holder of an earlier generation came with a restored backup
	Number     uint64 `json:"number"`     // grows with each holder
	Holder     string `json:"holder"`     // random; empty: the lock is free
}

// lock is the right to write one backup.
type lock struct {
	lockRecord

	registry Registry
}

// withLock waits for the cluster's lock, and runs work. It ends the context of work if it loses the lock.
func withLock(ctx context.Context, r Registry, generation uint64, work func(context.Context, *lock) error) error {
	l := &lock{registry: r, lockRecord: lockRecord{Generation: generation, Holder: rand.Text()}}
	if err := l.acquire(ctx); err != nil {
		return err
	}
	defer l.release(ctx)
	var renewing sync.WaitGroup
	defer renewing.Wait()
	held, lose := context.WithCancelCause(ctx)
	defer lose(nil)
	renewing.Go(func() {
		for sleep.For(held, renewEvery) {
			if err := l.renew(held); err != nil {
				lose(err)
			}
		}
	})
	if err := work(held, l); err != nil {
		return cmp.Or(context.Cause(held), err)
	}
	return nil
}

func (l *lock) acquire(ctx context.Context) error {
	abandoned := replicated.Absent // the version that its holder hasn't renewed
	for {
		var seen uint64
		isTaken, err := l.update(ctx, func(r *lockRecord, version uint64) bool {
			seen = version
			isFree := r.Holder == "" || r.Holder == l.Holder || r.Generation < l.Generation || version == abandoned
			l.Lineage, l.Number = cmp.Or(r.Lineage, rand.Text()), r.Number+1
			*r = l.lockRecord
			return isFree
		})
		if isTaken || err != nil {
			return err
		}
		changed := l.registry.Records().Changed(table)
		if _, version := readRecord[lockRecord](l.registry, lockKey); version != seen {
			continue
		}
		select {
		case <-changed:
		case <-time.After(abandonedAfter):
			abandoned = seen
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while it waited for another backup")
		}
	}
}

// renew proves that no other backup has begun before the call.
func (l *lock) renew(ctx context.Context) error {
	isHeld, err := l.update(ctx, func(r *lockRecord, _ uint64) bool { return r.Holder == l.Holder })
	if err == nil && !isHeld {
		return errdefs.New(errdefs.Fenced, "this node has stalled, and another node has taken over the backups")
	}
	return err
}

func (l *lock) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseWait)
	defer cancel()
	_, _ = l.update(ctx, func(r *lockRecord, _ uint64) bool { // After an error the next backup waits for abandonedAfter.
		isHeld := r.Holder == l.Holder
		r.Holder = ""
		return isHeld
	})
}

// update writes the record if change returns true. After another write or a change of leader, change runs again.
func (l *lock) update(ctx context.Context, change func(r *lockRecord, version uint64) bool) (isWritten bool, err error) {
	bounded, cancel := context.WithTimeout(ctx, registryWait)
	defer cancel()
	for l.registry.Consistent(bounded) == nil {
		r, version := readRecord[lockRecord](l.registry, lockKey)
		if !change(&r, version) {
			return false, nil
		}
		err := writeRecord(bounded, l.registry, lockKey, r, version)
		if reason := errdefs.ReasonOf(err); reason != errdefs.Conflict && reason != errdefs.OutcomeUnknown && reason != errdefs.NoQuorum {
			return err == nil, err
		}
	}
	return false, cmp.Or[error](ctx.Err(), errdefs.New(errdefs.NoQuorum, "a backup needs a majority of the nodes, and this node reaches none"))
}

func readRecord[T any](r Registry, key string) (value T, version uint64) {
	stored, _ := r.Records().Get(table, key)
	_ = json.Unmarshal(stored.Value, &value) // a missing record is the zero value
	return value, stored.Version
}

func writeRecord(ctx context.Context, r Registry, key string, value any, expected uint64) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	_, err = r.Records().Put(ctx, table, key, text, expected)
	return err
}
