package host_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// launchOnTrial launches a worker outside any pool. It runs migrate after each load of a checkpoint.
func (m *memoryRig) launchOnTrial(trial driver.ToolServer, migrate func(context.Context, *drivertest.Call) error) driver.Worker {
	m.Helper()
	load := func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
		if _, err := m.adapter.load(ctx, c); err != nil {
			return nil, err
		}
		return nil, migrate(ctx, c)
	}
	l := &drivertest.Launcher{Tools: []drivertest.Tool{{Tool: driver.Tool{Name: checkpoint.LoadTool}, Run: load}}}
	w, err := keepingLauncher{Launcher: l, adapter: &m.adapter}.Launch(m.Context(), driver.Spec{Worker: "trial", Pool: "ml"}, trial)
	if err != nil {
		m.Fatal(err)
	}
	return w
}

func noMigration(context.Context, *drivertest.Call) error { return nil }

func TestTrialLoadsTheFiveNewestCheckpointsAndOthersWhileItHasTime(t *testing.T) {
	inMemoryBubble(t, checkpoint.Settings{Sync: true}, func(r *memoryRig) {
		for _, id := range []driver.SessionID{"x", "y", "a", "b", "c", "d", "e", "f", "b"} {
			r.write(id)
			time.Sleep(time.Second)
		}
		newest := []driver.SessionID{"b", "f", "e", "d", "c"}
		for loadTime, want := range map[time.Duration]int{0: 8, 1500 * time.Millisecond: 7, time.Minute: 5} {
			var got []driver.SessionID
			for id := range r.CheckpointTrial(r.Context(), "ml").Sessions() {
				got = append(got, id)
				time.Sleep(loadTime)
			}
			if len(got) != want || !slices.Equal(got[:5], newest) {
				r.Errorf("chosen with loads of %s: %v, want %d that begin with %v", loadTime, got, want, newest)
			}
		}
		if got := slices.Collect(r.CheckpointTrial(r.Context(), "other").Sessions()); len(got) > 0 {
			r.Errorf("chosen for another pool: %v", got)
		}
	})
}

func TestTrialWaitsBrieflyForPendingCheckpoints(t *testing.T) {
	inMemoryBubble(t, checkpoint.Settings{Interval: time.Hour}, func(r *memoryRig) {
		r.write("idle")
		r.write("s")
		long := r.startWait(10 * time.Second)
		var chosen []driver.SessionID
		took := timed(func() { chosen = slices.Collect(r.CheckpointTrial(r.Context(), "ml").Sessions()) })
		if took != 3*time.Second || !slices.Equal(chosen, []driver.SessionID{"idle"}) {
			r.Errorf("chosen after %s: %v", took, chosen)
		}
		if err := <-long; err != nil {
			r.Fatal(err)
		}
	})
}

func TestTrialLoadsACheckpointAndChangesNothing(t *testing.T) {
	inMemoryBubble(t, checkpoint.Settings{Sync: true}, func(r *memoryRig) {
		r.write("s")
		before, _ := r.registry.Memories().Row("s")
		trial := r.CheckpointTrial(r.Context(), "ml")
		var loaded string
		var state map[string]any
		w := r.launchOnTrial(trial, func(ctx context.Context, c *drivertest.Call) error {
			r.adapter.of(c, func(s *kept) { loaded = s.memory.Text })
			change, _ := msgpack.Marshal(map[string]any{"changes": []any{map[string]any{"key": "k", "value": []byte("v")}}})
			if _, err := c.Host(ctx, driver.StateSet, change); err != nil {
				return err
			}
			encoded, err := c.Host(ctx, driver.StateGet, nil)
			if err != nil {
				return err
			}
			return msgpack.Unmarshal(encoded, &state)
		})
		if _, err := trial.Load(r.Context(), w, "s"); err != nil || loaded != "." || state["k"] == nil {
			r.Fatalf("loaded %q, with the state %v: %v", loaded, state, err)
		}
		after, _ := r.registry.Memories().Row("s")
		if stored, err := r.registry.State(r.Context(), "s"); err != nil || len(stored) > 0 || after.Number != before.Number {
			r.Errorf("afterwards the state is %v (%v), and the record is %+v", stored, err, after)
		}
		r.adapter.change("trial", "s", func(s *kept) {
			if s.stay != 0 {
				r.Error("the worker on trial still has the dict")
			}
		})
		if _, err := trial.ServeTool(r.Context(), "trial", driver.Invocation{Tool: driver.StateGet, Session: "s", Epoch: after.Epoch}); err == nil {
			r.Error("the worker on trial reads a session's state outside a load")
		}
	})
}

func TestTrialBlamesTheCodeUnlessTheStoreFailsOrTheSessionHasEnded(t *testing.T) {
	inMemoryBubble(t, checkpoint.Settings{Sync: true}, func(r *memoryRig) {
		r.write("s")
		trial := r.CheckpointTrial(r.Context(), "ml")
		w := r.launchOnTrial(trial, noMigration)
		r.fail(checkpoint.LoadTool, errdefs.New(errdefs.PythonException, "AttributeError: no such class"))
		isOfCode, err := trial.Load(r.Context(), w, "s")
		r.wantReason(err, errdefs.PythonException)
		if !isOfCode {
			r.Error("the store is blamed")
		}
		r.adapter.store.isUnreadable.Store(true)
		if isOfCode, err := trial.Load(r.Context(), w, "s"); isOfCode || err == nil {
			r.Errorf("for a checkpoint that the store can't read: %t, %v", isOfCode, err)
		}
		if err := r.CloseSession(r.Context(), "s"); err != nil {
			r.Fatal(err)
		}
		if isOfCode, err := trial.Load(r.Context(), w, "s"); isOfCode || err != nil {
			r.Errorf("for a closed session: %t, %v", isOfCode, err)
		}
	})
}

func TestTrialThatLoadsAnUnloadableCheckpointEndsItsMark(t *testing.T) {
	inMemoryBubble(t, checkpoint.Settings{Sync: true, SleepAfter: time.Second}, func(r *memoryRig) {
		r.write("s")
		time.Sleep(2 * time.Second)
		r.fail(checkpoint.LoadTool, errdefs.New(errdefs.PythonException, "AttributeError: no such class"))
		r.fails(driver.Request{Tool: "echo", Session: "s"}, errdefs.PythonException)
		if n := r.MemoryStats().Unloadable; n != 1 {
			r.Fatalf("%d sessions are marked", n)
		}
		r.fail(checkpoint.LoadTool, nil)
		trial := r.CheckpointTrial(r.Context(), "ml")
		trial.ChooseUnloadable(r.registry.Memories().Rows(), "ml")
		if _, err := trial.Load(r.Context(), r.launchOnTrial(trial, noMigration), slices.Collect(trial.Sessions())[0]); err != nil || r.MemoryStats().Unloadable > 0 {
			r.Errorf("%+v: %v", r.MemoryStats(), err)
		}
	})
}
