package assembly

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
)

// A count among more than manySessions serves again for unsavedReuse, as the census of checkpoints does. That census
// can't give the count, since it has only the sessions that use their memory.
const (
	manySessions = 1000
	unsavedReuse = time.Second
)

// unsavedSessions counts the sessions whose calls fail until someone accepts the loss of their hooks' data.
type unsavedSessions struct{ last atomic.Pointer[unsavedCount] }

type unsavedCount struct {
	sessions int
	expires  time.Time
}

func (u *unsavedSessions) count(registry *cluster.Node) int {
	if last := u.last.Load(); last != nil && time.Now().Before(last.expires) {
		return last.sessions
	}
	unsaved, all := registry.CountUnsaved()
	if all > manySessions {
		u.last.Store(&unsavedCount{unsaved, time.Now().Add(unsavedReuse)})
	}
	return unsaved
}

// unsavedWarnings is empty if the knobs waive saves, because those sessions then go on by themselves.
func (h *Host) unsavedWarnings() []string {
	if h.registry == nil || h.set.host.MoveWithoutSave || h.set.host.MaxSaved == 0 {
		return nil
	}
	count := h.unsaved.count(h.registry)
	if count == 0 {
		return nil
	}
	const text = "on_session_save has failed or couldn't run for %d of the sessions, so their calls fail: " +
		"`snakepit sessions` shows them under TROUBLE; close each, or run `snakepit sessions accept-loss ID`"
	return []string{fmt.Sprintf(text, count)}
}
