package plugin

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// maxKept is how many calls of earlier hosts a worker may list.
const maxKept = 8192

// kept is what a worker has said about the calls of earlier hosts.
type kept struct {
	calls []driver.KeptCall
	since time.Time
}

// keptOf converts a worker's list of kept calls, and returns nil for a worker that keeps no calls. If
// it has to leave a call out, it sets since to now.
func keptOf(r *snakepitv1.KeptCalls, now time.Time) *kept {
	if r == nil {
		return nil
	}
	k := &kept{since: now.Add(-r.GetHorizon().AsDuration())}
	for _, c := range r.GetCalls() {
		valid := names.CheckID("call", c.GetId()) == nil && names.Valid(c.GetTool()) && len(c.GetSession()) <= maxWord
		if len(k.calls) == maxKept || !valid {
			k.since = now
			continue
		}
		k.calls = append(k.calls, driver.KeptCall{
			ID: c.GetId(), Tool: c.GetTool(), Session: driver.SessionID(c.GetSession()), Stream: c.GetStream(), Running: c.GetRunning(),
			Named: c.GetKeep() == snakepitv1.Keep_KEEP_NAMED, Until: now.Add(c.GetLeft().AsDuration()), FirstChunk: c.GetFirstChunk(),
			Digest: c.GetDigest(), Run: c.GetRun(), Stay: c.GetStay(),
			IsDeclared: c.GetDeclared(), IsWhole: c.Declared != nil && !c.GetDeclared(),
		})
	}
	return k
}

// Keeps implements driver.Keeper.
func (w *worker) Keeps() bool { return w.kept != nil }

// TakeKept implements driver.Keeper.
func (w *worker) TakeKept() (calls []driver.KeptCall, since time.Time) {
	calls = w.kept.calls
	w.kept.calls = nil
	return calls, w.kept.since
}

// endSessionCall takes a call's mark back. A call that goes on without this host keeps its mark, so
// that the shim freezes the worker if no host gets the lease.
func (w *worker) endSessionCall() {
	if !isClosed(w.leaving) {
		w.mark.Leave()
	}
}
