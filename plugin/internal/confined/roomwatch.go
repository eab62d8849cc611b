package confined

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/container"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// A container is nearly full when its room is less than minReserve, or less than its limit divided by reserveDivisor.
	minReserve     = 32 << 20
	reserveDivisor = 32
	// fastestGrowth is how many bytes cells are expected to take in a millisecond, at most.
	fastestGrowth = 4 << 20
	// minRoomPause and maxRoomPause bound the time between two looks at the container.
	minRoomPause = 5 * time.Millisecond
	maxRoomPause = time.Second
	// containerIsFull begins the reason for a kill. The SDK knows by these words that no variable is at fault.
	containerIsFull = "the container's memory was nearly full"
)

// cellRunner is a supervised sandbox.
type cellRunner interface {
	readCell() cell
}

// cell is the code that runs in a supervised sandbox.
type cell interface {
	// growth returns how many bytes the cell has added. It's quick, but misses the variables that were changed in place.
	growth() int64
	// unshared returns how many bytes a rollback would free. Its time grows with the memory.
	unshared() int64
	// stop causes that rollback.
	stop(excess error)
}

// RoomWatch stops the largest cell when the host's container is nearly full, since the kernel would then kill a process of
// its own choice, or all of them. It looks only while code runs in a supervised sandbox. A fast cell can outrun it.
type RoomWatch struct {
	wake chan struct{} // capacity 1

	mu      sync.Mutex         // guards running
	running map[cellRunner]int // how many reasons there are to watch each sandbox

	measureBelow int64 // the room at which the cells are measured next; only Run uses it
}

// NewRoomWatch returns a watch that does nothing before Run.
func NewRoomWatch() *RoomWatch {
	return &RoomWatch{wake: make(chan struct{}, 1), running: map[cellRunner]int{}}
}

// Run watches until ctx ends.
func (r *RoomWatch) Run(ctx context.Context) {
	memory := sync.OnceValue(func() container.Memory { return container.FindMemory(os.DirFS("/")) })
	r.run(ctx, func() container.Use { return memory().Fullest() })
}

func (r *RoomWatch) run(ctx context.Context, read func() container.Use) {
	for r.awaitCells(ctx) {
		sleep.For(ctx, r.look(read()))
	}
}

// add counts a reason to watch a sandbox with the change 1, and its end with -1.
func (r *RoomWatch) add(sandbox cellRunner, change int) {
	r.mu.Lock()
	r.running[sandbox] += change
	if r.running[sandbox] == 0 {
		delete(r.running, sandbox)
	}
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

func (r *RoomWatch) sandboxes() []cellRunner {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.running))
}

// awaitCells returns false when ctx has ended.
func (r *RoomWatch) awaitCells(ctx context.Context) bool {
	for len(r.sandboxes()) == 0 && ctx.Err() == nil {
		select {
		case <-r.wake:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// look returns the pause before the next look. Measuring the cells is slow, so a container that stays nearly full has
// them measured again only when a further quarter of its room is gone.
func (r *RoomWatch) look(use container.Use) time.Duration {
	if use.Limit == 0 {
		return maxRoomPause
	}
	reserve := max(use.Limit/reserveDivisor, minReserve)
	if use.Room >= reserve {
		r.measureBelow = reserve
		return min(max(time.Duration((use.Room-reserve)/fastestGrowth)*time.Millisecond, minRoomPause), maxRoomPause)
	}
	next := use.Room - use.Room/4
	if use.Room < r.measureBelow || r.measureBelow == 0 {
		r.measureBelow = next
		r.stopLargest(use)
	}
	r.measureBelow = max(r.measureBelow, next)
	return minRoomPause
}

// stopLargest spares a cell that has taken less than is left, so that small cells still run beside whatever has filled the container.
func (r *RoomWatch) stopLargest(use container.Use) {
	var cells []cell
	for _, sandbox := range r.sandboxes() {
		cells = append(cells, sandbox.readCell())
	}
	largest, most := largestBy(cell.growth, cells)
	if most <= use.Room {
		largest, most = largestBy(cell.unshared, cells)
	}
	if most > use.Room {
		largest.stop(fmt.Errorf("%s: %d of its %d MiB were left, and this cell had taken the most, %d MiB; a lower limit_memory stops a cell earlier",
			containerIsFull, use.Room>>20, use.Limit>>20, most>>20))
	}
}

func largestBy(measure func(cell) int64, cells []cell) (largest cell, most int64) {
	for _, c := range cells {
		if taken := measure(c); taken > most {
			largest, most = c, taken
		}
	}
	return largest, most
}
