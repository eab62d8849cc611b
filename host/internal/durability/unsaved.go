package durability

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/names"
)

// maxNamesText bounds the length of a list of session ids in a message. A deploy's record keeps only 400 bytes of a
// warning.
const maxNamesText = 200

// CheckRoom takes the checkpoints that are pending in a pool. Its error names the sessions for whose checkpoints no node
// has room, and which would therefore lose calls with their workers.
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

// lacksRoom reports whether a dict has calls for whose checkpoint no node had room.
func (d *dict) lacksRoom() bool { return d.lastStorage() == storedNowhere && d.hasUnsavedCalls() }

// A Replacement collects the sessions that lose calls while workers of their pool are replaced or stopped, for a warning
// to the operator.
type Replacement struct {
	keeper *Keeper
	pool   *pool.Pool

	mu   sync.Mutex // guards lost
	lost []driver.SessionID
}

// BeginReplacement is called before a pool's reload. Its caller then calls End.
func (k *Keeper) BeginReplacement(p *pool.Pool) *Replacement {
	r := &Replacement{keeper: k, pool: p}
	k.replacements.Store(r, struct{}{})
	return r
}

// noteUnsaved tells the replacements of a pool that a dict's worker ends without its last calls in a checkpoint.
func (k *Keeper) noteUnsaved(d *dict) {
	k.replacements.Range(func(key, _ any) bool {
		if r, _ := key.(*Replacement); r.pool == d.member.Pool() {
			r.add(d.id)
		}
		return true
	})
}

func (r *Replacement) add(id driver.SessionID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = append(r.lost, id)
}

// Include adds workers that may be stopped only after End has been called. It takes their pending checkpoints now, and
// notes the sessions for which no node has room. It blocks for up to trialSaveWait.
func (r *Replacement) Include(ctx context.Context, workers []*pool.Member) {
	ending := slices.DeleteFunc(r.keeper.openDicts(), func(d *dict) bool { return !slices.Contains(workers, d.member) })
	awaitCheckpoints(ctx, ending)
	for _, d := range ending {
		if d.lacksRoom() {
			r.add(d.id)
		}
	}
}

// End returns a warning that names the sessions which lose calls; empty: none does.
func (r *Replacement) End() (warning string) {
	r.keeper.replacements.Delete(r)
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.lost) == 0 {
		return ""
	}
	return fmt.Sprintf("sessions of pool %s lose their last calls, since their checkpoints couldn't be stored: %s", r.pool.Name(), listSessions(r.lost))
}

// listSessions names as many sessions as fit into maxNamesText, and at least one.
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
