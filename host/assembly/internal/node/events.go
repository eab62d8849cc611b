package node

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/members"
)

// maxEvents is how many events of the cluster a host remembers.
const maxEvents = 1000

// eventHistory keeps what has happened to the cluster since the host's start, and logs it.
type eventHistory struct {
	log  hclog.Logger
	emit func(members.Event)

	mu  sync.Mutex // guards all below
	all []members.Event
}

// add is called by the registry. It logs failures and their end at a level that is on by
// default, and the rest at info: that includes the events of a node that was stopped in order.
func (h *eventHistory) add(events []fsm.Event) {
	now := time.Now()
	for _, e := range events {
		one := members.Event{
			At: now, Kind: string(e.Kind), Node: cmp.Or(e.Name, e.Node), NodeID: e.Node, To: cmp.Or(e.ToName, e.To), ToID: e.To, Sessions: e.Sessions, Homes: e.Homes,
		}
		h.keep(one)
		h.emit(one)
		if one.Alarms() && !e.Planned {
			h.log.Error(one.Text())
		} else {
			h.log.Info(one.Text())
		}
	}
}

func (h *eventHistory) keep(e members.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.all) >= maxEvents {
		h.all = slices.Delete(h.all, 0, len(h.all)-maxEvents+1)
	}
	h.all = append(h.all, e)
}

// list gives the events, oldest first.
func (h *eventHistory) list() []members.Event {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.all)
}
