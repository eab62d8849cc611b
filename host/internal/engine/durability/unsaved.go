package durability

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
)

// maxNamesText bounds the length of a list of session ids in a message. A deploy's record keeps only 400 bytes of a
// warning.
const maxNamesText = 200

// CheckRoom takes a pool's pending checkpoints, and returns an error if no node has room for some of them. The error names
// those sessions, which would lose calls if their workers ended.
func (k *Keeper) CheckRoom(ctx context.Context, pool string) error {
	k.awaitRecentChanges(ctx, pool, k.maxSessions)
	refused := slices.DeleteFunc(k.openDicts(), func(d *dict) bool { return d.member.Pool().Name() != pool || !d.isRefused() })
	_ = forEach(refused, func(d *dict) error { // Try again, since there may be room by now. lacksRoom reads the outcome.
		s := d.session()
		if err := (turnWait{s.ReserveTurn(), time.Now().Add(restWait)}).take(ctx); err != nil {
			return err
		}
		defer s.PassUnused()
		return k.saveWithTurnKept(ctx, d)
	})
	var ids []driver.SessionID
	for _, d := range refused {
		if d.lacksRoom() && k.dictOf(d.id) == d {
			ids = append(ids, d.id)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return fmt.Errorf("no node has room for the checkpoints of sessions in pool %s, which would lose calls with their workers: %s", pool, listSessions(ids))
}

// lacksRoom reports whether a dict has unsaved calls, and no node had room for its last checkpoint.
func (d *dict) lacksRoom() bool { return d.lastStorage() == storedNowhere && d.hasUnsavedCalls() }

// A Replacement collects the sessions that lose calls while workers of their pool are replaced or stopped, for a warning
// to the operator.
type Replacement struct {
	keeper *Keeper
	pool   *pool.Pool

	mu      sync.Mutex // guards the fields below
	lost    []driver.SessionID
	unsaved []driver.SessionID // the sessions that have left without their save hook's result
}

// BeginReplacement returns a Replacement that collects the pool's sessions that lose calls from now on. The caller calls
// it before reloading the pool, and must call End afterwards.
func (k *Keeper) BeginReplacement(p *pool.Pool) *Replacement {
	r := &Replacement{keeper: k, pool: p}
	k.replacements.Store(r, struct{}{})
	return r
}

// noteUnsaved adds d's session to each running Replacement of its pool, because d's worker is ending with unsaved calls.
func (k *Keeper) noteUnsaved(d *dict) {
	k.replacements.Range(func(key, _ any) bool {
		if r, _ := key.(*Replacement); r.pool == d.member.Pool() {
			r.add(d.id)
		}
		return true
	})
}

// NoteFailedSave tells each running Replacement of a pool that a session leaves without its save hook's result.
func (k *Keeper) NoteFailedSave(p *pool.Pool, id driver.SessionID) {
	for key := range k.replacements.Range {
		if r, _ := key.(*Replacement); r.pool == p {
			r.mu.Lock()
			r.unsaved = append(r.unsaved, id)
			r.mu.Unlock()
		}
	}
}

func (r *Replacement) add(id driver.SessionID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = append(r.lost, id)
}

// Include makes the warning also cover workers that may still be running when End is called, and are stopped later. It
// takes their pending checkpoints now, and notes the sessions for which no node has room. It blocks for up to
// trialSaveWait.
func (r *Replacement) Include(ctx context.Context, workers []*pool.Member) {
	ending := slices.DeleteFunc(r.keeper.openDicts(), func(d *dict) bool { return !slices.Contains(workers, d.member) })
	awaitCheckpoints(ctx, ending)
	for _, d := range ending {
		if d.lacksRoom() {
			r.add(d.id)
		}
	}
}

// End stops collecting, and returns a warning that names the sessions which lose calls, or "" if there are none.
func (r *Replacement) End() (warning string) {
	r.keeper.replacements.Delete(r)
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []string
	if len(r.lost) > 0 {
		all = append(all, fmt.Sprintf("sessions of pool %s lose their last calls, since their checkpoints couldn't be stored: %s", r.pool.Name(), listSessions(r.lost)))
	}
	if len(r.unsaved) > 0 {
		all = append(all, fmt.Sprintf("sessions of pool %s have lost what their hooks keep, since their on_session_save has failed: %s", r.pool.Name(), listSessions(r.unsaved)))
	}
	return strings.Join(all, "; ")
}

// listSessions returns the quoted session ids for a message: as many as fit into maxNamesText bytes, and at least one.
func listSessions(ids []driver.SessionID) string {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	var quoted []string
	size := 0
	for i, id := range ids {
		name := fmt.Sprintf("%q", names.Cut(string(id)))
		size += len(name) + len(", ")
		if size > maxNamesText && i > 0 {
			return fmt.Sprintf("%s and %d more; `snakepit sessions` shows all under TROUBLE", strings.Join(quoted, ", "), len(ids)-i)
		}
		quoted = append(quoted, name)
	}
	return strings.Join(quoted, ", ")
}
