package confined

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/sandbox"
)

const (
	// supervisedCopies is how often a supervised sandbox may hold its variables: in the process that runs a cell,
	// in its copy for a rollback, and in a pickle.
	supervisedCopies = 3
	// supervisorsTasks is room for the threads of a trusted worker.
	supervisorsTasks = 64
)

// Totals bound all processes of one worker together. Zero means no limit.
type Totals struct {
	Memory int64 // bytes
	Tasks  int   // processes and threads
	CPU    time.Duration
	Files  int64 // bytes
	// Removed is how many bytes of removed files that are open don't count for Files.
	Removed int64
}

// TotalsOf returns the totals for a policy. arenaSize is that of each of the two arenas that the worker shares
// with its host. A supervisor applies the policy to each cell, so its totals are wider: they are the backstop.
func TotalsOf(p sandbox.Policy, arenaSize int64) Totals {
	t := Totals{Memory: p.Memory, Tasks: p.Processes, CPU: time.Duration(p.CPUSeconds * float64(time.Second)), Files: p.FolderSize}
	if p.Supervised {
		t.Memory *= supervisedCopies
		t.CPU *= 2
		t.Removed = t.Files // the copy for a rollback keeps the files open that a cell has closed
	}
	if p.Supervised && t.Tasks > 0 {
		t.Tasks += supervisorsTasks
	}
	if t.Memory > 0 {
		t.Memory += 2 * arenaSize
	}
	return t
}

func (t Totals) countedOf(removed int64) int64 { return max(removed-t.Removed, 0) }
