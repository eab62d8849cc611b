package leader

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/fsm"
)

// pausedNode is a node that has said when it's back.
type pausedNode struct {
	row *fsm.Member // the row that announced the pause
	end time.Duration
}

// pausing reports whether a node has said that it pauses, and isn't late yet. It's called
// under mu.
func (l *Leader) pausing(row *fsm.Member, now time.Duration) bool {
	if row.Status != fsm.StatusPausing {
		delete(l.paused, row.ID)
		return false
	}
	p, known := l.paused[row.ID]
	if !known || p.row != row {
		p = pausedNode{row, now + row.Pause}
		l.paused[row.ID] = p
	}
	return now < p.end
}
