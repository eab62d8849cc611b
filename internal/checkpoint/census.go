package checkpoint

import "errors"

// MinCopies is the least number of copies with which a checkpoint survives the loss of a node. In a cluster, a sync call
// fails with fewer.
const MinCopies = 2

// ErrRepairing says why a node that replaces another isn't ready yet.
var ErrRepairing = errors.New("this node is new, and the copies of sessions' memory are being repaired")

// Census counts the sessions of a cluster by the live copies of their checkpoints. A copy is live while its node isn't down.
type Census struct {
	Wanted     int // how many copies a checkpoint should have; zero: the node's version takes no census
	Sessions   int // that have a checkpoint
	Fewest     int // the live copies of the checkpoint that has the fewest; zero without sessions
	Short      int // sessions with a live copy, and with fewer than Wanted
	Missing    int // sessions without a live copy
	InOneZone  int // sessions whose live copies aren't known to be in two zones
	Unsaved    int // sessions whose last attempt at a checkpoint has failed, or has left out keys
	Unloadable int // sessions whose checkpoint didn't load at their last call
}

// Worst joins the counts of two nodes. They differ, since only a node itself knows that its copy is damaged.
func (c Census) Worst(other Census) Census {
	if other.Sessions == 0 {
		return c
	}
	if c.Sessions == 0 {
		return other
	}
	return Census{
		Wanted: max(c.Wanted, other.Wanted), Sessions: max(c.Sessions, other.Sessions), Fewest: min(c.Fewest, other.Fewest),
		Short: max(c.Short, other.Short), Missing: max(c.Missing, other.Missing), InOneZone: max(c.InOneZone, other.InOneZone),
		Unsaved: max(c.Unsaved, other.Unsaved), Unloadable: max(c.Unloadable, other.Unloadable),
	}
}
