package fsm

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// furnished is a machine with something of everything.
func furnished(tb testing.TB) *bench {
	tb.Helper()
	b := newBench()
	b.apply(tb, openSession(named("a"), 10), openSession(named("b"), 10), openSession(named("c"), 10))
	b.apply(tb, forgetSession("b", true), BindSession("a", "w2", 1), BindSession("c", "w2", 77))
	b.apply(tb, RaiseGeneration(3), ClaimProcess(driver.ProcessRecord{Worker: "w1", Node: "n1", Process: driver.Process{PID: 7, StartTime: 8}}))
	b.apply(tb, openSession(named("d"), 10), ClaimProcess(driver.ProcessRecord{Worker: "w2"}), ReleaseProcess("w9"))
	b.apply(tb, SetFeatureLevel(replicated.LatestRules, "c1", 0))
	m := b.apply(tb, RegisterNode(Member{ID: "n1", Nonce: "x", MinVersion: 1, MaxVersion: replicated.LatestRules, RehomeAfter: time.Minute}, 0))[0].Node
	b.apply(tb, RegisterNode(Member{ID: "n2", MinVersion: 1, MaxVersion: replicated.LatestRules}, 0))
	o := b.apply(tb, OpenSession(named("e"), Owner{Node: "n1", Incarnation: m.Incarnation}, 10))[0].Session
	b.apply(tb, SetState("e", o.Epoch, []*snakepitv1.StateChange{{Key: "k", Value: []byte("v")}, {Key: "l", Value: []byte{}}}))
	furnishMembers(tb, b, Owner{Node: "n1", Incarnation: m.Incarnation})
	b.apply(tb, tables.SetMemory("a", 2, checkpoint.Hash{}, checkpointtest.Sample(1)), tables.OpenCopy("a", 2, "copy", 10, timeOf(1, 0)))
	return b
}

// furnishMembers adds something of all that came with version 3.
func furnishMembers(tb testing.TB, b *bench, n1 Owner) {
	tb.Helper()
	one, two := toolsOf(tb, "ml", "echo", "add"), toolsOf(tb, "", "log")
	b.apply(tb, StoreTools(n1, one))
	b.apply(tb, OfferTools(n1, []Sum{sha256.Sum256(one)}))
	b.apply(tb, StoreTools(n1, two))
	local := named("l")
	local.Availability = driver.AvailabilityLocal
	b.apply(tb, OpenSession(local, n1, 10), ClaimProcess(driver.ProcessRecord{Worker: "w3", Node: "one", Owner: n1}))
	b.apply(tb, AddToken(Sum{1}, 2, "for somebody"), AddToken(Sum{2}, 1, ""), SetPoolOverride("ml", map[string]string{"max": "9", "min": "1"}))
	b.apply(tb, SpendToken(Sum{1}, "n2"), PauseNode(n1, time.Minute))
}

// toolsOf is the content of a set.
func toolsOf(tb testing.TB, pool string, tools ...string) []byte {
	tb.Helper()
	set := &snakepitv1.ToolSet{}
	for _, name := range tools {
		set.Tools = append(set.Tools, offeredToWire(driver.OfferedTool{Pool: pool, Tool: driver.Tool{Name: name, Stream: true}}))
	}
	content, err := toolSetToWire(set)
	if err != nil {
		tb.Fatal(err)
	}
	return content
}

func TestCommandThatComesAgainIsNotRunAgain(t *testing.T) {
	t.Parallel()
	b := newBench()
	opened := b.apply(t, openSession(named("a"), 10))[0].Session
	again := b.entry(t, BindSession("a", "w2", opened.Epoch))
	first := b.applied(t, again)
	for range 3 {
		before := b.written(t)
		second := b.applied(t, again)
		if d := cmp.Diff(first[0].Session.Session, second[0].Session.Session); d != "" {
			t.Errorf("the outcome (-first +again):\n%s", d)
		}
		if after, _ := b.Session("a"); after.Epoch != first[0].Session.Epoch {
			t.Errorf("epoch %d, want %d", after.Epoch, first[0].Session.Epoch)
		}
		restored := newBench()
		restored.restored(t, before)
		restored.index, restored.number = b.index, b.number
		if third := restored.applied(t, again); third[0].Session == nil || third[0].Session.Epoch != first[0].Session.Epoch {
			t.Errorf("after a snapshot it was run again: %+v", third[0])
		}
	}
}

func TestCommandThatComesLongAfterItsAnswerIsNotRun(t *testing.T) {
	t.Parallel()
	b := newBench()
	late := b.entry(t, openSession(named("a"), 10))
	b.applied(t, late)
	b.apply(t, forgetSession("a", false)) // says that the first was answered
	if o := b.applied(t, late)[0]; o.Err == nil || o.Err.Reason != errdefs.OutcomeUnknown {
		t.Errorf("outcome %+v, want outcome_unknown", o)
	}
	if s, _ := b.Session("a"); s != nil {
		t.Error("a closed session came back")
	}
}

func TestOriginsAreBounded(t *testing.T) {
	t.Parallel()
	b := newBench()
	for i := range 3 * maxOrigins {
		data, err := EncodeEntry(fmt.Sprint("origin", i), 0, []*snakepitv1.RegistryCommand{{
			Number: 1, Command: &snakepitv1.RegistryCommand_ReleaseProcess{ReleaseProcess: &snakepitv1.ReleaseProcess{Worker: "w"}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		b.applied(t, data)
	}
	if len(b.state.origins) != maxOrigins || b.state.origins["origin191"] == nil || b.state.origins["origin127"] != nil {
		t.Errorf("%d origins", len(b.state.origins))
	}
	var o origin
	for i := range uint64(3 * maxOutcomes) {
		o.remember(i+1, Outcome{})
	}
	if len(o.outcomes) != maxOutcomes {
		t.Errorf("%d outcomes", len(o.outcomes))
	}
}

func TestTwoCommandsOfOneEntryNeverShareAnEpoch(t *testing.T) {
	t.Parallel()
	b := newBench()
	out := b.apply(t, openSession(named("a"), 10), forgetSession("a", false), openSession(named("a"), 10))
	if out[0].Err != nil || out[1].Err == nil || out[2].Err == nil {
		t.Errorf("outcomes %+v", out)
	}
	out = b.apply(t, ClaimProcess(driver.ProcessRecord{Worker: "a"}), ClaimProcess(driver.ProcessRecord{Worker: "a"}))
	if out[0].Err != nil || out[1].Err == nil {
		t.Errorf("outcomes %+v", out)
	}
}

func TestProcessesAreBounded(t *testing.T) {
	t.Parallel()
	b := newBench()
	for i := range maxProcesses {
		id := driver.WorkerID(fmt.Sprint(i))
		b.state.processes[id] = &driver.ProcessRecord{Worker: id}
	}
	out := b.apply(t, ClaimProcess(driver.ProcessRecord{Worker: "new"}), ClaimProcess(driver.ProcessRecord{Worker: "7"}))
	if out[0].Err == nil || out[0].Err.Reason != errdefs.QueueFull || out[1].Err != nil {
		t.Errorf("outcomes %+v", out)
	}
}

// future are entries that a later program may write.
func future(tb testing.TB) map[string][]byte {
	tb.Helper()
	newer := marshalled(tb, &snakepitv1.RegistryEntry{Version: replicated.LatestRules + 1, Origin: "x"})
	field := protowire.AppendVarint(protowire.AppendTag(nil, 99, protowire.VarintType), 1)
	inside := func(in []byte) []byte { return append(slices.Clone(in), field...) }
	nested := func(body []byte, path ...protowire.Number) []byte {
		for _, number := range path {
			body = protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), body)
		}
		return append(protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), replicated.LatestRules), body...)
	}
	return map[string][]byte{
		"a newer version":                newer,
		"a field of the entry":           inside(marshalled(tb, &snakepitv1.RegistryEntry{Version: replicated.LatestRules})),
		"a command":                      nested(field, 4),
		"an empty command":               nested(nil, 4),
		"a field of a command's content": nested(field, 6, 4),
		"a field of a session":           nested(field, 1, 2, 4),
	}
}

func TestUnknownEntryStopsTheMachineAndChangesNothing(t *testing.T) {
	t.Parallel()
	unknown := future(t)
	unknown["no version"] = marshalled(t, &snakepitv1.RegistryEntry{})
	unknown["nonsense"] = []byte("nonsense")
	for name, data := range unknown {
		b := furnished(t)
		before := b.written(t)
		good := b.entry(t, openSession(named("later"), 10))
		if out := b.applied(t, data); out != nil || b.halted == nil {
			t.Errorf("%s: outcomes %v, halted by %v", name, out, b.halted)
			continue
		}
		wantVersion := name != "no version" && name != "nonsense"
		if got := errdefs.ReasonOf(b.halted); (got == errdefs.VersionMismatch) != wantVersion {
			t.Errorf("%s: %v", name, b.halted)
		}
		if wantVersion && !strings.Contains(b.halted.Error(), fmt.Sprintf("version %d of the registry's rules is needed", replicated.LatestRules+1)) {
			t.Errorf("%s: %v doesn't say which version is needed", name, b.halted)
		}
		if out := b.applied(t, good); out != nil {
			t.Errorf("%s: it went on: %v", name, out)
		}
		if _, err := b.Snapshot(); err == nil {
			t.Errorf("%s: it gave a snapshot, which would let Raft drop the entry", name)
		}
		b.stopped = nil
		if !bytes.Equal(before, b.written(t)) {
			t.Errorf("%s: something changed", name)
		}
	}
}

func TestSnapshotRestoresTheSameState(t *testing.T) {
	t.Parallel()
	b := furnished(t)
	saved := b.written(t)
	other := newBench()
	other.restored(t, saved)
	if again := other.written(t); !bytes.Equal(saved, again) {
		t.Errorf("a restored state gives another snapshot:\n%q\n%q", saved, again)
	}
	other.index, other.number = b.index, b.number
	for _, id := range []string{"a", "x", "b", "d"} {
		mine, theirs := b.apply(t, openSession(named(id), 10)), other.apply(t, openSession(named(id), 10))
		if d := cmp.Diff(OutcomeToWire(mine[0]).String(), OutcomeToWire(theirs[0]).String()); d != "" {
			t.Errorf("%s: the outcomes differ:\n%s", id, d)
		}
	}
	if !bytes.Equal(b.written(t), other.written(t)) {
		t.Error("the states differ after the same commands")
	}
}

func TestSnapshotDoesNotChangeWithTheMachine(t *testing.T) {
	t.Parallel()
	b := furnished(t)
	want := b.written(t)
	s, err := b.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	b.apply(t, forgetSession("a", true), openSession(named("z"), 10), ClaimProcess(driver.ProcessRecord{Worker: "w1", Node: "n2"}), BindSession("d", "w7", 3<<40+4))
	var got sink
	if err := s.Persist(&got); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(want, got.Bytes()) {
		t.Error("a snapshot has what came after it")
	}
}

func TestSnapshotThatCannotBeWrittenIsCancelled(t *testing.T) {
	t.Parallel()
	s, err := furnished(t).Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	full := &sink{room: 10}
	if err := s.Persist(full); err == nil || !full.cancelled || full.closed {
		t.Errorf("Persist: %v, cancelled %t, closed %t", err, full.cancelled, full.closed)
	}
}

func TestDamagedSnapshotIsRefusedAndChangesNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	whole := furnished(t).written(t)
	b := furnished(t)
	before := b.written(t)
	try := func(name string, damaged []byte) {
		err := b.Restore(io.NopCloser(bytes.NewReader(damaged)))
		if err == nil {
			t.Errorf("%s was taken", name)
		}
		if !bytes.Equal(before, b.written(t)) {
			t.Fatalf("%s changed the state", name)
		}
	}
	for n := range whole {
		try(fmt.Sprintf("the first %d bytes", n), whole[:n])
	}
	try("one with a tail", append(slices.Clone(whole), 0))
	try("two", append(slices.Clone(whole), whole...))
}

func TestSnapshotOfANewerProgramSaysWhichVersionItNeeds(t *testing.T) {
	t.Parallel()
	header := &snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_Header{Header: &snakepitv1.SnapshotHeader{Version: 77}}}
	body := marshalled(t, header)
	_, err := ReadSnapshot(bytes.NewReader(protowire.AppendBytes(nil, body)))
	if errdefs.ReasonOf(err) != errdefs.VersionMismatch || !strings.Contains(err.Error(), "version 77") {
		t.Errorf("got %v", err)
	}
}

func TestRowsCrossTheWire(t *testing.T) {
	t.Parallel()
	for _, s := range []driver.Session{{}, {ID: "a"}, {
		ID: "b", Pool: "p", Home: "w", Epoch: 1<<63 + 5, TTL: 1234567891, Metadata: map[string]string{"k": "v"}, OpenedAt: timeOf(1_700_000_000, 123456789),
		Affinity: driver.AffinityStrictFailFast, Concurrent: true,
	}} {
		if d := cmp.Diff(s, sessionFromWire(sessionToWire(s))); d != "" {
			t.Errorf("session (-want +got):\n%s", d)
		}
	}
	m := Member{
		ID: "n", Name: "one", Address: "a:1", API: "a:2", Machine: driver.MachineID{Machine: "m", Boot: "b", PIDNamespace: "p"},
		Process: driver.Process{PID: 1 << 22, StartTime: 1<<63 + 7}, Incarnation: 1<<63 + 5, Nonce: "x", MinVersion: 1, MaxVersion: 2, Status: StatusPausing,
		RehomeAfter: time.Minute, Pause: time.Second,
	}
	if d := cmp.Diff(m, MemberFromWire(MemberToWire(m))); d != "" {
		t.Errorf("member (-want +got):\n%s", d)
	}
	row := Session{Session: named("s"), Values: map[string]Value{"a": {Bytes: []byte("1"), Version: 9}, "b": {Version: 8}}}
	row.Owner, row.Availability = Owner{Node: "n", Incarnation: 7}, driver.AvailabilityLocal
	if d := cmp.Diff(row, rowFromWire(savedSession(&row)), cmp.AllowUnexported(Session{})); d != "" {
		t.Errorf("row (-want +got):\n%s", d)
	}
	p := driver.ProcessRecord{
		Worker: "w", Pool: "p", Node: "n", Epoch: 1<<63 + 5, Process: driver.Process{PID: 1 << 22, StartTime: 1<<63 + 7},
		Machine: driver.MachineID{Machine: "m", Boot: "b", PIDNamespace: "p"}, Owner: Owner{Node: "n", Incarnation: 7},
	}
	if d := cmp.Diff(p, processFromWire(processToWire(p))); d != "" {
		t.Errorf("process (-want +got):\n%s", d)
	}
	tool := driver.OfferedTool{Pool: "p", Exposed: true, Override: true, Tool: driver.Tool{
		Name: "t", Description: "d", InputSchema: "i", OutputSchema: "o", Stream: true, InputStream: "s", Idempotent: true, Cancel: "kill", Timeout: 5 * time.Second,
	}}
	if d := cmp.Diff(tool, offeredFromWire(offeredToWire(tool))); d != "" {
		t.Errorf("tool (-want +got):\n%s", d)
	}
	refusal := refused(errdefs.New(errdefs.SessionQuota, "no"))
	refusal.Err.Hint = "go"
	back := OutcomeFromWire(OutcomeToWire(refusal))
	if back.Err.Error() != refusal.Err.Error() || !errors.Is(back.Err, errdefs.ErrExhausted) {
		t.Errorf("refusal %v became %v", refusal.Err, back.Err)
	}
}

var _ raft.FSM = (*Machine)(nil)

// TestWhereSessionsLivedIsKnownOnlyOfLossesThatWereSeen: who was sent a snapshot since may have
// missed that another session of the same worker is somebody else's by now.
func TestWhereSessionsLivedIsKnownOnlyOfLossesThatWereSeen(t *testing.T) {
	t.Parallel()
	for _, missed := range []bool{false, true} {
		b := newBench()
		one := b.apply(t, RegisterNode(Member{ID: "n1", Nonce: "x", MinVersion: 1, MaxVersion: replicated.LatestRules}, 0))[0].Node
		two := b.apply(t, RegisterNode(Member{ID: "n2", Nonce: "y", MinVersion: 1, MaxVersion: replicated.LatestRules}, 0))[0].Node
		from, to := Owner{Node: "n1", Incarnation: one.Incarnation}, Owner{Node: "n2", Incarnation: two.Incarnation}
		s := b.apply(t, OpenSession(driver.Session{ID: "a", Pool: "ml", Home: "w"}, from, 10))[0].Session
		b.apply(t, SetNodeStatus("n1", one.Incarnation, StatusDown, 0))
		if missed {
			restored := newBench()
			restored.restored(t, b.written(t))
			restored.index, restored.number = b.index, b.number
			b = restored
		}
		b.apply(t, Rehome([]*snakepitv1.MoveSession{Move("a", s.Epoch, to)}, 0))
		if moved, _ := b.Session("a"); moved.Owner != to {
			t.Fatalf("it's %+v's", moved.Owner)
		}
		want := driver.Left{Owner: from, Home: "w"}
		if missed {
			want = driver.Left{}
		}
		if got := b.state.lastHomes["a"].Left; got != want {
			t.Errorf("it lived with %+v, want %+v", got, want)
		}
	}
}
