package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// diskCheck is how often a node looks whether its disk has room again.
const diskCheck = time.Second

// diskHealth records whether the disk takes what the registry writes. The zero value stands for a
// healthy disk.
type diskHealth struct {
	changed chan struct{} // capacity 1; gets a signal at each change, and is nil if nobody waits for that

	mu      sync.Mutex
	short   error // why there's no reserve for the log; nil: the reserve is there
	refusal error // why the last write failed; nil: the write succeeded
}

// refuse notes that a write has failed.
func (h *diskHealth) refuse(why error) {
	h.mu.Lock()
	h.refusal = why
	h.mu.Unlock()
	h.signal()
}

// note records that a write has succeeded. short says why there's no reserve for the next writes, and
// is nil if the reserve is there.
func (h *diskHealth) note(short error) {
	h.mu.Lock()
	wasTroubled := h.short != nil || h.refusal != nil
	h.short = short
	h.refusal = nil
	h.mu.Unlock()
	isTroubled := short != nil
	if wasTroubled != isTroubled {
		h.signal()
	}
}

func (h *diskHealth) signal() {
	select {
	case h.changed <- struct{}{}:
	default:
	}
}

// refused returns why the last write failed, or nil if it succeeded.
func (h *diskHealth) refused() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.refusal
}

// trouble returns why writes that could wait are refused, or nil if all writes are taken.
func (h *diskHealth) trouble() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.refusal != nil || h.short == nil {
		return h.refusal
	}
	e := errdefs.Wrap(errdefs.DiskFull, h.short, "the registry takes no new sessions and no changes of state: its disk has no room")
	e.Hint = "make room on the disk of the data directory: the host goes on by itself"
	return e
}

// DiskTrouble returns an error while the node's registry takes no new sessions and no changes of state,
// because its disk is full or refuses to write. Otherwise it returns nil. Reads go on all the while. As
// long as the disk's reserve lasts, so do the writes that open sessions need to go on.
func (n *Node) DiskTrouble() error { return n.disk.health.trouble() }

// outlastDisk makes the node survive from now on when its disk refuses to write. bolt is the disk's
// store, which the disk forgets when the node ends. It's nil for a node in memory.
func (n *Node) outlastDisk(bolt *store) {
	if bolt == nil {
		return
	}
	bolt.ending = n.ending
	// The operator may go back to the program that has stored a lower level, which would overlook the tail. That program
	// refuses a log in which the level was raised.
	bolt.hasTail = func() bool {
		level, _ := n.machine.Level()
		return level >= replicated.PatchRules
	}
	bolt.raft.Store(n.raft)
}

// watchDisk tells people and the host when the disk is in trouble, and when it isn't any more.
func (n *Node) watchDisk() {
	troubled := false
	for {
		var again <-chan time.Time
		if troubled {
			again = time.After(diskCheck)
		}
		select {
		case <-n.disk.health.changed:
		case <-again:
			// makeRoom records a lack of room in health. Any other error comes from a damaged file,
			// which more room doesn't mend.
			if err := n.disk.bolt.makeRoom(); err != nil && !boltfile.Refused(err) {
				n.disk.fail(diskError("write", err))
			}
		case <-n.ending:
			return
		}
		trouble := n.DiskTrouble()
		wasTroubled := troubled
		troubled = trouble != nil
		if troubled != wasTroubled {
			n.tellDisk(trouble)
		}
	}
}

func (n *Node) tellDisk(trouble error) {
	if trouble != nil {
		n.log.Error("the registry's disk is full or fails: new sessions and changes of state are refused with disk_full, and all else goes on", "dir", n.cfg.Dir, "error", trouble)
	} else {
		n.log.Warn("the registry's disk can be written again: new sessions and changes of state are taken", "dir", n.cfg.Dir)
	}
	if n.cfg.OnDisk != nil {
		n.cfg.OnDisk(trouble)
	}
}

// checkRoom refuses a command that could wait while the disk is in trouble. Where there are
// several nodes, the leader's disk counts.
func (n *Node) checkRoom(c *snakepitv1.RegistryCommand) error {
	trouble := n.DiskTrouble()
	if trouble == nil || !fsm.Grows(c) {
		return nil
	}
	if n.raft.State() != raft.Leader && !n.isAlone() {
		return nil
	}
	return trouble
}

// isAlone reports whether no other node can write in this node's place.
func (n *Node) isAlone() bool { return n.membership == nil || n.isSoleMember() }

// stuck returns an error if this node can't write and no other node can write for it.
func (n *Node) stuck() error {
	if refused := n.disk.health.refused(); refused != nil && n.isAlone() {
		return refused
	}
	return nil
}
