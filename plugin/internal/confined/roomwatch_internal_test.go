package confined

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/container"
)

// box is a container of 512 MiB, of which held are taken by something else than cells.
type box struct {
	held  int64
	cells []*fakeCell
	reads atomic.Int64
}

type fakeCell struct {
	taken, measures atomic.Int64
	stops           chan error
	isInPlace       bool
}

func (c *fakeCell) readCell() cell { return c }

func (c *fakeCell) growth() int64 {
	if c.isInPlace {
		return 0
	}
	return c.taken.Load()
}

func (c *fakeCell) unshared() int64 {
	c.measures.Add(1)
	return c.taken.Load()
}

func (c *fakeCell) stop(excess error) {
	c.taken.Store(0)
	c.stops <- excess
}

func (b *box) use() container.Use {
	b.reads.Add(1)
	use := container.Use{Limit: 512 << 20, Room: 512<<20 - b.held}
	for _, c := range b.cells {
		use.Room -= c.taken.Load()
	}
	return use
}

// grow takes 2 MiB in each millisecond until the cell has its size or is stopped. It returns why it was stopped.
func (b *box) grow(t *testing.T, c *fakeCell, size int64) error {
	t.Helper()
	for c.taken.Load() < size && len(c.stops) == 0 {
		c.taken.Add(2 << 20)
		if b.use().Room < 0 {
			t.Fatal("the container is full")
		}
		time.Sleep(time.Millisecond)
		synctest.Wait()
	}
	time.Sleep(time.Second)
	if len(c.stops) == 0 {
		return nil
	}
	return <-c.stops
}

func inBox(t *testing.T, held int64, test func(*testing.T, *box, *RoomWatch)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		b, r := &box{held: held, cells: []*fakeCell{{stops: make(chan error, 9)}, {stops: make(chan error, 9), isInPlace: true}}}, NewRoomWatch()
		for _, c := range b.cells {
			r.add(c, 1)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var run sync.WaitGroup
		defer run.Wait()
		defer cancel()
		run.Go(func() { r.run(ctx, b.use) })
		test(t, b, r)
	})
}

func TestLargestCellIsStoppedBeforeTheContainerIsFull(t *testing.T) {
	t.Parallel()
	inBox(t, 100<<20, func(t *testing.T, b *box, _ *RoomWatch) {
		t.Helper()
		large, small := b.cells[0], b.cells[1]
		for range 2 {
			if err := b.grow(t, large, 600<<20); err == nil || !strings.Contains(err.Error(), "512 MiB") {
				t.Errorf("a cell that doesn't fit: %v", err)
			}
		}
		if err := b.grow(t, large, 370<<20); err != nil {
			t.Errorf("a cell that fits: %v", err)
		}
		if err := b.grow(t, small, 100<<20); err != nil || len(large.stops) != 1 {
			t.Errorf("the smaller cell: %v; the larger was stopped %d times", err, len(large.stops))
		}
	})
}

func TestSmallCellRunsInAContainerThatStaysNearlyFull(t *testing.T) {
	t.Parallel()
	inBox(t, 492<<20, func(t *testing.T, b *box, _ *RoomWatch) {
		t.Helper()
		c := b.cells[1]
		if err := b.grow(t, c, 6<<20); err != nil || c.measures.Load() > 3 {
			t.Errorf("%v, after %d measures", err, c.measures.Load())
		}
		if b.grow(t, c, 16<<20) == nil {
			t.Error("a cell that has taken more than is left goes on")
		}
	})
}

func TestContainerIsNotReadWhileNoCellRuns(t *testing.T) {
	t.Parallel()
	inBox(t, 0, func(t *testing.T, b *box, r *RoomWatch) {
		t.Helper()
		synctest.Wait()
		for _, c := range b.cells {
			r.add(c, -1)
		}
		time.Sleep(time.Minute)
		if n := b.reads.Load(); n != 1 {
			t.Errorf("%d reads", n)
		}
	})
}
