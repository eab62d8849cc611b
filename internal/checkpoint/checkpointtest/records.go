package checkpointtest

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func newSessionHasARowWithoutARecord(f fixture) {
	if row, found := f.memories.Row("a"); found {
		f.Errorf("a session that isn't open has %+v", row)
	}
	f.wantRow(f.open("a"), checkpoint.Record{})
	f.wantListed()
}

func recordThatIsSetIsRead(f fixture) {
	a := f.openWithMemory("a")
	f.wantRow(a, Sample(1))
	asleep := checkpoint.Record{Number: 7, Manifest: checkpoint.Hash{7}, Asleep: true}
	f.must(f.set(a, Sample(1).Manifest, asleep))
	f.wantRow(a, asleep)

	b := f.open("b")
	empty := checkpoint.Record{Number: 1, Worker: "w1", Stay: 5}
	f.must(f.set(b, checkpoint.Hash{}, empty))
	f.wantRow(b, empty)
	f.open("c")
	f.wantListed("a", "b")
}

func recordOutlivesABindAndItsOldEpoch(f fixture) {
	before := f.openWithMemory("a")
	_, err := f.sessions.SetState(f.Context(), "a", before.Epoch, driver.StateChange{Key: "k"})
	f.must(err)
	f.wantRow(f.open("a"), Sample(1))
	after, err := f.sessions.BindSession(f.Context(), "a", "w2", before.Epoch)
	f.must(err)
	f.wantReason(f.set(before, Sample(1).Manifest, Sample(2)), errdefs.Fenced)
	f.wantRow(after, Sample(1))
}

func staleWriteConflicts(f fixture) {
	a := f.open("a")
	f.wantReason(f.set(a, checkpoint.Hash{}, checkpoint.Record{}), errdefs.Conflict)
	f.wantReason(f.set(a, checkpoint.Hash{9}, Sample(5)), errdefs.Conflict)
	f.wantListed()
	f.must(f.set(a, checkpoint.Hash{}, Sample(5)))
	f.wantReason(f.set(a, checkpoint.Hash{}, Sample(6)), errdefs.Conflict)
	f.wantReason(f.set(a, Sample(5).Manifest, Sample(5)), errdefs.Conflict)
	f.wantReason(f.set(a, Sample(5).Manifest, Sample(4)), errdefs.Conflict)
	f.wantRow(a, Sample(5))
}

func oneOfManyWritesOfARecordWins(f fixture) {
	const writes = 16
	a := f.openWithMemory("a")
	errs := make([]error, writes)
	var writers sync.WaitGroup
	for i := range uint8(writes) {
		writers.Go(func() { errs[i] = f.set(a, Sample(1).Manifest, Sample(2+i)) })
	}
	writers.Wait()
	if won := f.succeeded(errs, errdefs.Conflict); won != 1 {
		f.Fatalf("%d writes have replaced one checkpoint", won)
	}
	for i := range uint8(writes) {
		if errs[i] == nil {
			f.wantRow(a, Sample(2+i))
		}
	}
}

func nodesBelongToTheManifest(f fixture) {
	a := f.open("a")
	f.wantReason(f.memories.SetNodes(f.Context(), "a", Sample(1).Manifest, []string{"n3"}), errdefs.Conflict)
	f.wantReason(f.memories.SetNodes(f.Context(), "a", checkpoint.Hash{}, []string{"n3"}), errdefs.InvalidArguments)
	f.wantListed()

	want := Sample(1)
	f.must(f.set(a, checkpoint.Hash{}, want))
	want.Nodes = []string{"n1", "n3"}
	f.must(f.memories.SetNodes(f.Context(), "a", want.Manifest, want.Nodes))
	f.wantRow(a, want)

	asleep := Sample(1)
	asleep.Number, asleep.Asleep = 2, true
	f.must(f.set(a, asleep.Manifest, asleep))
	asleep.Nodes = want.Nodes
	f.wantRow(a, asleep)

	f.must(f.set(a, asleep.Manifest, Sample(3)))
	f.wantReason(f.memories.SetNodes(f.Context(), "a", asleep.Manifest, []string{"n4"}), errdefs.Conflict)
	f.wantRow(a, Sample(3))
}

func everyFieldIsBounded(f fixture) {
	a := f.openWithMemory("a")
	longest := strings.Repeat("x", names.MaxID)
	refused := []checkpoint.Record{{Size: -1}, {Worker: driver.WorkerID(longest + "x")}, {Worker: "\xff"}, {TakenAt: time.Unix(1<<40, 0)}}
	for _, nodes := range [][]string{{""}, {longest + "x"}, {"\xff"}, slices.Repeat([]string{"n"}, checkpoint.MaxNodes+1)} {
		f.wantReason(f.memories.SetNodes(f.Context(), "a", Sample(1).Manifest, nodes), errdefs.InvalidArguments)
		refused = append(refused, checkpoint.Record{Nodes: nodes})
	}
	for _, next := range refused {
		next.Number = 2
		f.wantReason(f.set(a, Sample(1).Manifest, next), errdefs.InvalidArguments)
	}
	f.wantRow(a, Sample(1))

	largest := Sample(2)
	largest.Worker, largest.Nodes = driver.WorkerID(longest), slices.Repeat([]string{longest}, checkpoint.MaxNodes)
	f.must(f.set(a, Sample(1).Manifest, largest))
	f.wantRow(a, largest)
}

func recordEndsWithItsSession(f fixture) {
	for _, reason := range []errdefs.Reason{errdefs.SessionNotFound, errdefs.SessionExpired} {
		ended := f.openWithMemory(driver.SessionID(reason))
		f.must(f.sessions.CloseSession(f.Context(), ended.ID, reason == errdefs.SessionExpired))
		f.wantListed()
		f.wantReason(f.set(ended, Sample(1).Manifest, Sample(2)), reason)
		f.wantReason(f.memories.SetNodes(f.Context(), ended.ID, Sample(1).Manifest, nil), reason)
		_, err := f.memories.CopySession(f.Context(), ended.ID, ended.Epoch, "copy")
		f.wantReason(err, reason)

		reopened := f.open(ended.ID)
		f.wantReason(f.set(ended, checkpoint.Hash{}, Sample(2)), errdefs.Fenced)
		f.wantRow(reopened, checkpoint.Record{})
	}
}

func nodesAreNotSharedWithCallers(f fixture) {
	a := f.open("a")
	written := Sample(1)
	f.must(f.set(a, checkpoint.Hash{}, written))
	written.Nodes[0] = "changed"
	f.wantRow(a, Sample(1))

	nodes := Sample(1).Nodes
	f.must(f.memories.SetNodes(f.Context(), "a", written.Manifest, nodes))
	row, _ := f.memories.Row("a")
	nodes[0], row.Nodes[0], f.memories.Rows()[0].Nodes[0] = "changed", "changed", "changed"
	f.wantRow(a, Sample(1))
}
