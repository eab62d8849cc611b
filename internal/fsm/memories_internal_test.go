package fsm

import (
	"bytes"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/internal/checkpoint/recordwire"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestRecordOfMemoryCrossesTheWire(t *testing.T) {
	t.Parallel()
	for _, record := range []*checkpoint.Record{nil, {Number: 1, Asleep: true}, new(checkpointtest.Sample(3))} {
		want := Session{Session: named("a"), Memory: record}
		got, err := savedFromWire(savedSession(&want))
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("%v (-want +got):\n%s", err, d)
		}
	}
}

func TestOpenSessionBringsNoRecordOfMemory(t *testing.T) {
	t.Parallel()
	open := openSession(named("a"), 10)
	open.GetOpenSession().Session.Memory = recordwire.Encode(new(checkpointtest.Sample(1)))
	if got := newBench().apply(t, open)[0].Session; got.Memory != nil {
		t.Errorf("the session has %+v", got.Memory)
	}
}

func TestRecordBeyondItsLimitsGetsInByNoWay(t *testing.T) {
	t.Parallel()
	for name, record := range map[string]*snakepitv1.MemoryRecord{
		"a short manifest": {Number: 1, Manifest: []byte{1}},
		"a long manifest":  {Number: 1, Manifest: make([]byte, 33)},
		"too many nodes":   {Number: 1, Nodes: slices.Repeat([]string{"n"}, checkpoint.MaxNodes+1)},
		"a negative size":  {Number: 1, Size: -1},
	} {
		b := newBench()
		a := b.apply(t, openSession(named("a"), 10))[0].Session
		set, restore := tables.SetMemory("a", a.Epoch, checkpoint.Hash{}, checkpoint.Record{}), RestoreSession(&Session{Session: named("b")}, 10, true)
		set.GetSetMemory().Memory, restore.GetRestoreSession().Session.Memory = record, record
		for _, o := range b.apply(t, set, restore) {
			if o.Err == nil || o.Err.Reason != errdefs.InvalidArguments {
				t.Errorf("%s comes to %+v", name, o)
			}
		}
		if err := newState().restoreRow(restore.GetRestoreSession().GetSession()); err == nil {
			t.Errorf("a snapshot may have %s", name)
		}
	}
}

func TestOnlyWhatConcernsMemoryNeedsItsRules(t *testing.T) {
	t.Parallel()
	whole := RaiseGeneration(1)
	whole.GetRaiseGeneration().LogIsWhole = true
	for _, c := range []*snakepitv1.RegistryCommand{
		tables.SetMemory("a", 1, checkpoint.Hash{}, checkpoint.Record{}), tables.SetMemoryNodes("a", checkpoint.Hash{}, nil),
		tables.OpenCopy("a", 1, "b", 1, time.Time{}), RestoreSession(&Session{Memory: &checkpoint.Record{Number: 1}}, 1, true), whole,
	} {
		if got := RulesFor(c); got != replicated.MemoryRules {
			t.Errorf("%v needs version %d", c, got)
		}
	}
	if got := RulesFor(RestoreSession(&Session{Session: named("a")}, 1, true)); got >= replicated.MemoryRules {
		t.Errorf("a session without memory is restored only under version %d", got)
	}
}

func TestOnlyPatchesNeedTheirRules(t *testing.T) {
	t.Parallel()
	patched := checkpointtest.Sample(1)
	patched.Patch = checkpointtest.Appending(4, "more")
	patch := tables.PatchMemory("a", 1, checkpoint.Version{}, patched.Patch, checkpoint.Record{})
	for _, c := range []*snakepitv1.RegistryCommand{patch, tables.SetMemory("a", 1, patched.Manifest, patched), RestoreSession(&Session{Memory: &patched}, 1, true)} {
		if got := RulesFor(c); got != replicated.PatchRules {
			t.Errorf("%v needs version %d", c, got)
		}
	}
	if !Grows(patch) {
		t.Error("a full disk takes patches")
	}
}

func TestChangeOfASessionsPoolNeedsLevelEight(t *testing.T) {
	t.Parallel()
	if got := RulesFor(tables.SetSessionPool("a", 1, "canary")); got != replicated.FormRules {
		t.Errorf("it needs version %d", got)
	}
}

func TestFullDiskLetsSessionsWakeAndSleep(t *testing.T) {
	t.Parallel()
	record := checkpointtest.Sample(1)
	for c, want := range map[*snakepitv1.RegistryCommand]bool{
		tables.SetMemory("a", 1, record.Manifest, record):   false,
		tables.SetMemoryNodes("a", record.Manifest, nil):    false,
		tables.SetMemory("a", 1, checkpoint.Hash{}, record): true,
		tables.OpenCopy("a", 1, "b", 10, time.Time{}):       true,
	} {
		if Grows(c) != want {
			t.Errorf("Grows(%v) isn't %t", c, want)
		}
	}
}

func TestLeaderLooksAgainAfterACopyForALostOwner(t *testing.T) {
	t.Parallel()
	b := newBench()
	n1 := b.apply(t, RegisterNode(Member{ID: "n1", MaxVersion: replicated.LatestRules}, 0))[0].Node
	a := b.apply(t, OpenSession(named("a"), Owner{Node: "n1", Incarnation: n1.Incarnation}, 10))[0].Session
	b.apply(t, SetNodeStatus("n1", n1.Incarnation, StatusDown, 0))
	watch := b.WatchNode("n2")
	b.apply(t, tables.OpenCopy("a", a.Epoch, "b", 10, time.Time{}))
	if len(watch.NodesChanged) == 0 || len(b.Orphans()) != 2 {
		t.Errorf("%d signals for the orphans %+v", len(watch.NodesChanged), b.Orphans())
	}
}

func TestRestoredRecordWithTheLastNumberStaysARecord(t *testing.T) {
	t.Parallel()
	b := newBench()
	b.apply(t, RestoreSession(&Session{Session: named("a"), Memory: &checkpoint.Record{Number: math.MaxUint64}}, 10, true))
	s, err := ReadSnapshot(bytes.NewReader(b.written(t)))
	if err != nil || s.Session("a").Memory == nil {
		t.Errorf("the record is gone: %v", err)
	}
}
