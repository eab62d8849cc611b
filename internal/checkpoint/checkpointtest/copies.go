package checkpointtest

import (
	"fmt"
	"strings"
	"sync"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func copyHasSettingsStateAndCheckpoint(f fixture) {
	const mostKeys = 64
	source := f.openWithMemory("a")
	state := map[string]string{}
	for i := range mostKeys {
		state[fmt.Sprint("key", i)] = strings.Repeat("v", i)
	}
	f.setState(source, state)
	copied := f.copy(source, "b")
	if copied.Epoch <= source.Epoch || !copied.OpenedAt.After(source.OpenedAt) {
		f.Errorf("the copy %+v isn't newer than its source %+v", copied, source)
	}
	want := source
	want.ID, want.Home, want.Epoch, want.OpenedAt = "b", "", copied.Epoch, copied.OpenedAt
	read, err := f.sessions.Session(f.Context(), "b")
	f.must(err)
	if d := cmp.Diff([]driver.Session{want, want}, []driver.Session{copied, read}); d != "" {
		f.Errorf("the copy as it's returned, and as it's read (-want +got):\n%s", d)
	}
	f.wantState("b", state)
	f.wantRow(copied, copyOf(Sample(1)))
	f.wantRow(source, Sample(1))
}

func copyAndSourceChangeApart(f fixture) {
	source := f.openWithMemory("a")
	f.must(f.set(source, Sample(1).Manifest, Sample(5)))
	f.setState(source, map[string]string{"k": "old"})
	changed, kept := f.copy(source, "changed"), f.copy(source, "kept")
	f.must(f.set(changed, Sample(5).Manifest, Sample(2)))
	f.setState(changed, map[string]string{"k": "new"})
	f.wantRow(source, Sample(5))
	f.wantState("a", map[string]string{"k": "old"})

	const expired = false
	f.must(f.sessions.CloseSession(f.Context(), "a", expired))
	f.wantRow(kept, copyOf(Sample(5)))
	f.wantState("kept", map[string]string{"k": "old"})
	f.wantListed("changed", "kept")
}

func copyOfASessionWithoutMemoryHasNone(f fixture) {
	f.wantRow(f.copy(f.open("a"), "b"), checkpoint.Record{})
	f.wantState("b", nil)
	f.wantListed()
}

func refusedCopyChangesNothing(f fixture) {
	source, other := f.openWithMemory("a"), f.open("b")
	for to, reason := range map[driver.SessionID]errdefs.Reason{
		"a": errdefs.Exists, "b": errdefs.Exists, "": errdefs.InvalidArguments, "\xff": errdefs.InvalidArguments,
		driver.SessionID(strings.Repeat("x", names.MaxID+1)): errdefs.InvalidArguments,
	} {
		_, err := f.memories.CopySession(f.Context(), "a", source.Epoch, to)
		f.wantReason(err, reason)
	}
	_, err := f.memories.CopySession(f.Context(), "a", source.Epoch+1, "c")
	f.wantReason(err, errdefs.Fenced)

	for i := range maxSessions - 2 {
		f.open(driver.SessionID(fmt.Sprint(i)))
	}
	_, err = f.memories.CopySession(f.Context(), "a", source.Epoch, "c")
	f.wantReason(err, errdefs.SessionQuota)
	_, err = f.sessions.Session(f.Context(), "c")
	f.wantReason(err, errdefs.SessionNotFound)
	f.wantRow(other, checkpoint.Record{})
	f.wantListed("a")
}

func copyTakesTheIDOfAnExpiredSession(f fixture) {
	const expired, closed = true, false
	source := f.openWithMemory("a")
	f.setState(f.open("b"), map[string]string{"former": "state"})
	f.must(f.sessions.CloseSession(f.Context(), "b", expired))
	f.wantRow(f.copy(source, "b"), copyOf(Sample(1)))
	f.wantState("b", nil)
	f.must(f.sessions.CloseSession(f.Context(), "b", closed))
	_, err := f.sessions.Session(f.Context(), "b")
	f.wantReason(err, errdefs.SessionNotFound)
}

func concurrentCopiesAreWholeAndHaveAnID(f fixture) {
	const ids, triesForEach = 8, 3
	source, state := f.openWithMemory("a"), map[string]string{"k": "v"}
	f.setState(source, state)
	errs := make([]error, ids*triesForEach)
	var copiers sync.WaitGroup
	for i := range errs {
		copiers.Go(func() {
			to := driver.SessionID(fmt.Sprint(i % ids))
			_, errs[i] = f.memories.CopySession(f.Context(), "a", source.Epoch, to)
			f.wantState(to, state)
		})
	}
	copiers.Wait()
	if made := f.succeeded(errs, errdefs.Exists); made != ids {
		f.Errorf("%d copies were made under %d ids", made, ids)
	}
}

// copyOf is the record that a copy must have.
func copyOf(r checkpoint.Record) checkpoint.Record {
	return checkpoint.Record{
		Number: 1, Asleep: true, Manifest: r.Manifest, Size: r.Size, TakenAt: r.TakenAt, Nodes: r.Nodes, StateDigest: r.StateDigest,
		LeftOut: r.LeftOut, Sync: r.Sync, Lost: r.Lost, LostUnknown: r.LostUnknown,
	}
}

func (f fixture) copy(from driver.Session, to driver.SessionID) driver.Session {
	f.Helper()
	s, err := f.memories.CopySession(f.Context(), from.ID, from.Epoch, to)
	f.must(err)
	return s
}

func (f fixture) setState(s driver.Session, state map[string]string) {
	f.Helper()
	changes := make([]driver.StateChange, 0, len(state))
	for key, value := range state {
		changes = append(changes, driver.StateChange{Key: key, Value: []byte(value)})
	}
	_, err := f.sessions.SetState(f.Context(), s.ID, s.Epoch, changes...)
	f.must(err)
}

func (f fixture) wantState(id driver.SessionID, want map[string]string) {
	f.Helper()
	state, err := f.sessions.State(f.Context(), id)
	got := map[string]string{}
	for key, value := range state {
		got[key] = string(value.Bytes)
	}
	if d := cmp.Diff(want, got, cmpopts.EquateEmpty()); err != nil || d != "" {
		f.Errorf("the state of %s: %v (-want +got):\n%s", id, err, d)
	}
}
