package cluster

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// memberWrites are the writes of a member.
func memberWrites(r *rig, on string) map[string]error {
	n := r.nodes[on]
	ctx, cancel := soon()
	defer cancel()
	_, local := n.OpenSession(ctx, driver.Session{ID: driver.SessionID("local-on-" + on), Pool: "ml", Availability: driver.AvailabilityLocal})
	all := map[string]error{
		"local session": local,
		"tools":         n.PublishTools(ctx, []driver.OfferedTool{{Tool: driver.Tool{Name: "on-" + on}}}),
		"token":         n.AddToken(ctx, Token{Hash: [32]byte{byte(len(on))}, Uses: 1}),
		"spent":         n.SpendToken(ctx, [32]byte{byte(len(on))}, "somebody"),
		"override":      n.SetPoolOverride(ctx, "ml", map[string]string{"max": "9"}),
		"pause":         n.Pause(ctx, time.Second),
	}
	if all["pause"] == nil {
		all["pause"] = n.Pause(ctx, 0)
	}
	return all
}

// oldWrites are writes that oldRules has.
func oldWrites(r *rig, on string, round int) {
	r.Helper()
	for what, err := range memberWrites(r, on) {
		if err != nil {
			r.Errorf("%s on %s: %v", what, on, err)
		}
	}
	n := r.nodes[on]
	ctx, cancel := soon()
	defer cancel()
	s, err := n.OpenSession(ctx, driver.Session{ID: driver.SessionID(fmt.Sprint(on, "-", round)), Pool: "ml", Availability: driver.AvailabilityStrict})
	if err != nil {
		r.Fatalf("open on %s: %v", on, err)
	}
	if _, err := n.SetState(ctx, s.ID, s.Epoch, driver.StateChange{Key: "k", Value: []byte("v")}); err != nil {
		r.Errorf("state on %s: %v", on, err)
	}
	if s, err = n.BindSession(ctx, s.ID, "w1", s.Epoch); err != nil {
		r.Errorf("bind on %s: %v", on, err)
	}
	worker := driver.WorkerID(fmt.Sprint("w-", on, "-", round))
	if _, err := n.ClaimProcess(ctx, driver.ProcessRecord{Worker: worker, Pool: "ml", Node: on}); err != nil {
		r.Errorf("claim on %s: %v", on, err)
	}
	if err := n.ReleaseProcess(ctx, worker); err != nil {
		r.Errorf("release on %s: %v", on, err)
	}
	if err := n.CloseSession(ctx, s.ID, false); err != nil {
		r.Errorf("close on %s: %v", on, err)
	}
}

// oldRules is the oldest version of the rules that a running node may have.
const oldRules = replicated.OldestLiveRules

// TestClusterIsUpgradedNodeByNode runs nodes of the rules before beside those of now:
// whoever leads, and whoever asks.
func TestClusterIsUpgradedNodeByNode(t *testing.T) {
	t.Parallel()
	inPreparedBubble(t, 3, func(r *rig) {
		for _, name := range r.names {
			r.nodes[name].rules, r.nodes[name].rehomeAfter = oldRules, time.Minute
		}
	}, func(r *rig) {
		r.voters(3)
		for round := range 4 {
			for _, name := range r.names {
				oldWrites(r, name, round)
			}
			if round == 3 {
				break
			}
			next := r.names[round]
			r.upgrade(next)
			r.voters(3)
			time.Sleep(time.Second) // for whatever follows from it
		}
		for _, m := range r.nodes["n1"].Overview().Members {
			if m.RehomeAfter != time.Minute {
				r.Errorf("%s is waited for for %s", m.Name, m.RehomeAfter)
			}
		}
		r.nodes["n1"].rules = oldRules
		if err := r.nodes["n1"].Close(); err != nil {
			r.Fatal(err)
		}
		r.nodes["n1"].Node = nil
		wantReason(r, r.tryStart("n1", 5*time.Second), errdefs.VersionMismatch)
	})
}

// No running node knows so low a level, but a stored registry keeps it until its last member has started again.
func TestPatchesWaitForTheLastNodesUpgrade(t *testing.T) {
	t.Parallel()
	unraised := &Node{machine: fsm.New(replicated.LatestRules, func(error) {})}
	patch := tables.PatchMemory("s", 1, checkpoint.Version{}, checkpointtest.Appending(0, "text"), checkpointtest.Sample(1))
	if err := unraised.checkRules(patch); unraised.Memories().KeepsPatches() || errdefs.ReasonOf(err) != errdefs.VersionMismatch {
		t.Errorf("before the level has risen, a patch gives %v", err)
	}
	inPreparedBubble(t, 3, func(r *rig) { r.nodes["n1"].rules = oldRules }, func(r *rig) {
		r.voters(3)
		r.eventually(5*time.Second, "the registry keeps patches", r.nodes["n2"].Memories().KeepsPatches)
	})
}

// A leader of newer rules sees the last node come to know them.
func TestRulesAreRaisedWithoutAnotherElection(t *testing.T) {
	t.Parallel()
	inPreparedBubble(t, 3, func(r *rig) {
		for _, name := range r.names {
			r.nodes[name].rules = replicated.LatestRules - 1
		}
	}, func(r *rig) {
		for _, name := range []string{"n1", "n2"} {
			r.voters(3)
			r.upgrade(name)
		}
		r.voters(3)
		if leader := r.leader(); leader == "n3" {
			ctx, cancel := soon()
			defer cancel()
			if err := r.nodes["n3"].Transfer(ctx, r.nodes["n1"].ID()); err != nil {
				r.Fatal(err)
			}
			r.eventually(2*time.Second, "n1 leads", func() bool { return r.leader() == "n1" })
		}
		leader := r.nodes[r.leader()].Node
		term := leader.raft.CurrentTerm()
		r.upgrade("n3")
		r.eventually(time.Second, "the rules are raised", func() bool { level, _ := leader.machine.Level(); return level == replicated.LatestRules })
		if now := leader.raft.CurrentTerm(); now != term {
			r.Errorf("term %d after %d", now, term)
		}
	})
}

func TestNodeOfTooOldAProgramIsRefusedWithTheStep(t *testing.T) {
	t.Parallel()
	inBubble(t, 1, func(r *rig) {
		old := fsm.Member{ID: newUUID(), Address: "x:1", MinVersion: 1, MaxVersion: oldRules - 1}
		err := join(r.Context(), r.nodes["n1"].Node, fsm.MemberToWire(old), "")
		wantReason(r, err, errdefs.VersionMismatch)
		if !strings.Contains(err.Error(), "version 1.2 first") {
			r.Errorf("it names no step: %v", err)
		}
	})
}

// upgrade ends a node in good order and starts a program of the latest rules there.
func (r *rig) upgrade(name string) {
	r.Helper()
	if err := r.nodes[name].Close(); err != nil {
		r.Fatal(err)
	}
	r.nodes[name].Node = nil
	r.nodes[name].rules = replicated.LatestRules
	r.start(name)
}

// What is done at the level before has nothing that a program of that level wouldn't
// know: all that came later has numbers from 180 on.
func TestSnapshotOfALowerLevelHasNothingNewer(t *testing.T) {
	t.Parallel()
	inPreparedBubble(t, 2, func(r *rig) {
		for _, name := range r.names {
			r.nodes[name].rules, r.nodes[name].rehomeAfter = oldRules, time.Minute
		}
	}, func(r *rig) {
		time.Sleep(time.Second)
		for _, name := range r.names {
			oldWrites(r, name, 0)
			r.open(name, "stays-"+name)
		}
		records := r.records("n1")
		for _, record := range records {
			if highest := highestField(r, record); highest >= 180 {
				r.Errorf("it has field %d: %v", highest, record)
			}
		}
		if len(records) < 6 {
			r.Errorf("%d records", len(records))
		}
	})
}

// records are those of a snapshot of a node's registry.
func (r *rig) records(on string) (all []*snakepitv1.RegistryRecord) {
	r.Helper()
	for from := bytes.NewReader(saved(r.nodes[on].Node)); from.Len() > 0; {
		record := &snakepitv1.RegistryRecord{}
		if err := protodelim.UnmarshalFrom(from, record); err != nil {
			r.Fatal(err)
		}
		all = append(all, record)
	}
	return all
}

// highestField is the highest number of a field that a message has, or one within it.
func highestField(tb testing.TB, m proto.Message) (highest protoreflect.FieldNumber) {
	tb.Helper()
	err := protorange.Range(m.ProtoReflect(), func(v protopath.Values) error {
		if step := v.Path.Index(-1); step.Kind() == protopath.FieldAccessStep {
			highest = max(highest, step.FieldDescriptor().Number())
		}
		return nil
	})
	if err != nil {
		tb.Fatal(err)
	}
	return highest
}
