package cluster

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// savesAtOnce is how many sessions' save hooks a backup waits for at the same time.
const savesAtOnce = 16

// hookSave is the outcome of a checkpoint.SaveHookFunc.
type hookSave struct {
	session driver.SessionID
	record  checkpoint.Record
	err     error
}

// addHookData runs the save hooks of the sessions that a worker may hold, and puts their checkpoints into the backup.
func (b *memoryBackup) addHookData(ctx context.Context, save checkpoint.SaveHookFunc) (err error) {
	saving, cancel := context.WithCancel(ctx)
	defer cancel()
	rows, saves := b.rowsWithWorkers(), make(chan hookSave)
	var sender sync.WaitGroup
	defer sender.Wait()
	sender.Go(func() {
		defer close(saves)
		saveAll(saving, rows, save, saves)
	})
	for s := range saves {
		if err == nil {
			err = b.addSave(ctx, s)
		}
		if err != nil {
			cancel()
		}
	}
	if err == nil && ctx.Err() != nil {
		return errdefs.Ended(ctx, "while the save hooks ran for a backup")
	}
	return err
}

// rowsWithWorkers leaves out the sessions without a home, and those that sleep on disk.
func (b *memoryBackup) rowsWithWorkers() (rows []checkpoint.Row) {
	for _, id := range b.snapshot.SessionIDs() {
		s := b.snapshot.Session(id)
		isOnDisk := s.Memory != nil && s.Memory.Asleep && s.Memory.Worker == ""
		if s.Home != "" && !isOnDisk {
			rows = append(rows, memoryRegistry{b.node}.rowOf(s))
		}
	}
	return rows
}

// saveAll sends the outcome for each row whose hook has given something, or has failed. A busy session gets a second
// try after all others. That outcome is always sent, since the session has changed meanwhile.
func saveAll(ctx context.Context, rows []checkpoint.Row, save checkpoint.SaveHookFunc, saves chan<- hookSave) {
	var mu sync.Mutex // guards busy
	var busy []checkpoint.Row
	forEachRow(ctx, rows, func(row checkpoint.Row) {
		switch record, err := save(ctx, row); {
		case errdefs.ReasonOf(err) == errdefs.WorkerBusy:
			mu.Lock()
			defer mu.Unlock()
			busy = append(busy, row)
		case err != nil || record.Exists():
			saves <- hookSave{row.Session, record, err}
		}
	})
	forEachRow(ctx, busy, func(row checkpoint.Row) {
		record, err := save(ctx, row)
		saves <- hookSave{row.Session, record, err}
	})
}

// forEachRow calls do for savesAtOnce rows at a time, and begins no further call once ctx has ended.
func forEachRow(ctx context.Context, rows []checkpoint.Row, do func(checkpoint.Row)) {
	var calls errgroup.Group
	calls.SetLimit(savesAtOnce)
	for i := 0; i < len(rows) && ctx.Err() == nil; i++ {
		calls.Go(func() error {
			do(rows[i])
			return nil
		})
	}
	_ = calls.Wait() // None fails.
}

// addSave gives the backup a session as it is now, with the checkpoint of its save. It pins that checkpoint at once,
// since the session's next call replaces it.
func (b *memoryBackup) addSave(ctx context.Context, s hookSave) error {
	now, err := b.readAgain(ctx, s.session)
	if now == nil {
		return err
	}
	row := *now
	if s.err == nil && s.record.Exists() {
		row.Memory = &s.record
		s.err = b.export.Pin(ctx, memoryRegistry{b.node}.rowOf(&row))
	}
	if s.err != nil {
		b.unsaved[s.session] = s.err
		return nil //nolint:nilerr // the backup goes on, and its report names the session
	}
	b.snapshot.ReplaceSession(s.session, &row)
	return nil
}

// markUnsaved makes the calls of the sessions whose saves have failed fail after a restore.
func (b *memoryBackup) markUnsaved() {
	for id := range b.unsaved {
		if row := b.snapshot.Session(id); row != nil {
			b.snapshot.ReplaceSession(id, fsm.WithUnsavedMark(row))
		}
	}
}
