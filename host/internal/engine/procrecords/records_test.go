package procrecords_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/procrecords"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// flakyRegistry has no majority while it's told so.
type flakyRegistry struct {
	*registry.Local

	lost    atomic.Bool
	reason  errdefs.Reason // of a write without a majority; empty: no_quorum
	refused driver.WorkerID
	writes  atomic.Int64
}

func (r *flakyRegistry) ClaimProcess(ctx context.Context, p driver.ProcessRecord) (driver.ProcessRecord, error) {
	if r.lost.Load() {
		return driver.ProcessRecord{}, errdefs.New(cmp.Or(r.reason, errdefs.NoQuorum), "no majority")
	}
	if p.Worker == r.refused {
		return driver.ProcessRecord{}, errdefs.New(errdefs.Conflict, "another worker has the id")
	}
	r.writes.Add(1)
	return r.Local.ClaimProcess(ctx, p)
}

func (r *flakyRegistry) workers(t *testing.T) (ids []driver.WorkerID) {
	t.Helper()
	list, err := r.Processes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range list {
		ids = append(ids, p.Worker)
	}
	slices.Sort(ids)
	return ids
}

func process(pid int) driver.Process { return driver.Process{PID: pid} }

func TestChangesWaitForAMajorityAndTheNewestOfAWorkerCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := &flakyRegistry{Local: registry.NewLocal(0)}
		reg.lost.Store(true)
		r := procrecords.New(reg, "n1", driver.MachineID{}, hclog.NewNullLogger())
		go r.Run(t.Context(), nil)
		r.Claim("a", "ml", process(1))
		r.Claim("b", "ml", process(2))
		synctest.Wait()
		r.Release("a")
		time.Sleep(time.Minute)
		reg.lost.Store(false)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if got := reg.workers(t); !slices.Equal(got, []driver.WorkerID{"b"}) || reg.writes.Load() != 1 {
			t.Errorf("recorded are %v, after %d claims", got, reg.writes.Load())
		}
	})
}

func TestWriteThatLostItsMajorityOnTheWayIsMadeAgain(t *testing.T) {
	t.Parallel()
	for _, reason := range []errdefs.Reason{errdefs.OutcomeUnknown, errdefs.Deadline} {
		synctest.Test(t, func(t *testing.T) {
			reg := &flakyRegistry{Local: registry.NewLocal(0), reason: reason}
			reg.lost.Store(true)
			r := procrecords.New(reg, "n1", driver.MachineID{}, hclog.NewNullLogger())
			go r.Run(t.Context(), nil)
			r.Claim("a", "ml", process(1))
			synctest.Wait()
			reg.lost.Store(false)
			time.Sleep(time.Minute)
			if got := reg.workers(t); len(got) != 1 {
				t.Errorf("after %s recorded are %v, want the worker", reason, got)
			}
		})
	}
}

func TestRefusedWriteHoldsNoOtherUp(t *testing.T) {
	t.Parallel()
	reg := &flakyRegistry{Local: registry.NewLocal(0), refused: "w0"}
	r := procrecords.New(reg, "n1", driver.MachineID{}, hclog.NewNullLogger())
	for i := range 20 {
		r.Claim(driver.WorkerID(fmt.Sprint("w", i)), "ml", process(i+1))
	}
	r.Flush(t.Context())
	if got := reg.workers(t); len(got) != 19 {
		t.Errorf("recorded are %v, want all but w0", got)
	}
}

// silent is a registry that never answers.
type silent struct {
	*registry.Local

	asked atomic.Int64
}

func (s *silent) ClaimProcess(ctx context.Context, _ driver.ProcessRecord) (driver.ProcessRecord, error) {
	s.asked.Add(1)
	<-ctx.Done()
	return driver.ProcessRecord{}, errdefs.Of(ctx.Err())
}

func TestHostThatEndsTriesNoFurtherWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := &silent{Local: registry.NewLocal(0)}
		r := procrecords.New(reg, "n1", driver.MachineID{}, hclog.NewNullLogger())
		for i := range 20 {
			r.Claim(driver.WorkerID(fmt.Sprint("w", i)), "ml", process(i+1))
		}
		ctx, cancel := context.WithCancel(t.Context())
		go r.Run(ctx, nil)
		synctest.Wait()
		cancel()
		synctest.Wait()
		if n := reg.asked.Load(); n != 1 {
			t.Errorf("%d writes were tried, want 1", n)
		}
	})
}

func TestRecordsOfAnEarlierStartAreReleasedButForReattachedWorkers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := &flakyRegistry{Local: registry.NewLocal(0)}
		for worker, node := range map[driver.WorkerID]string{"dead": "n1", "kept": "n1", "theirs": "n2"} {
			if _, err := reg.ClaimProcess(t.Context(), driver.ProcessRecord{Worker: worker, Pool: "ml", Node: node, Process: process(7)}); err != nil {
				t.Fatal(err)
			}
		}
		r := procrecords.New(reg, "n1", driver.MachineID{}, hclog.NewNullLogger())
		go r.Run(t.Context(), []driver.WorkerID{"kept"})
		synctest.Wait()
		if got := reg.workers(t); !slices.Equal(got, []driver.WorkerID{"kept", "theirs"}) {
			t.Errorf("recorded are %v", got)
		}
	})
}

func TestFlushWritesWhatIsLeft(t *testing.T) {
	t.Parallel()
	reg := &flakyRegistry{Local: registry.NewLocal(0)}
	r := procrecords.New(reg, "n1", driver.MachineID{}, hclog.NewNullLogger())
	r.Claim("a", "ml", process(1))
	r.Flush(t.Context())
	if got := reg.workers(t); len(got) != 1 {
		t.Errorf("recorded are %v", got)
	}
}
