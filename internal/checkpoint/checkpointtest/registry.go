// Package checkpointtest is the contract of checkpoint.Registry as a test.
package checkpointtest

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxSessions is the limit of each registry under test.
const maxSessions = 20

// Sessions is a registry that keeps a state and a record for each session.
type Sessions interface {
	driver.Registry
	driver.StateRegistry
	Memories() checkpoint.Registry
}

// TestRegistry tests that a registry keeps the contract of checkpoint.Registry. open returns an empty
// registry with room for exactly maxSessions sessions.
func TestRegistry(t *testing.T, open func(t *testing.T, maxSessions int) Sessions) {
	t.Helper()
	for name, test := range map[string]func(fixture){
		"NewSessionHasARowWithoutARecord":     newSessionHasARowWithoutARecord,
		"RecordThatIsSetIsRead":               recordThatIsSetIsRead,
		"RecordOutlivesABindAndItsOldEpoch":   recordOutlivesABindAndItsOldEpoch,
		"StaleWriteConflicts":                 staleWriteConflicts,
		"OneOfManyWritesOfARecordWins":        oneOfManyWritesOfARecordWins,
		"NodesBelongToTheManifest":            nodesBelongToTheManifest,
		"PatchesAddUpInTheRecord":             patchesAddUpInTheRecord,
		"PatchForAnotherCheckpointIsRefused":  patchForAnotherCheckpointIsRefused,
		"EveryFieldIsBounded":                 everyFieldIsBounded,
		"RecordEndsWithItsSession":            recordEndsWithItsSession,
		"NodesAreNotSharedWithCallers":        nodesAreNotSharedWithCallers,
		"CopyHasSettingsStateAndCheckpoint":   copyHasSettingsStateAndCheckpoint,
		"CopyAndSourceChangeApart":            copyAndSourceChangeApart,
		"CopyOfASessionWithoutMemoryHasNone":  copyOfASessionWithoutMemoryHasNone,
		"RefusedCopyChangesNothing":           refusedCopyChangesNothing,
		"CopyTakesTheIDOfAnExpiredSession":    copyTakesTheIDOfAnExpiredSession,
		"ConcurrentCopiesAreWholeAndHaveAnID": concurrentCopiesAreWholeAndHaveAnID,
	} {
		t.Run(name, func(t *testing.T) {
			sessions := open(t, maxSessions)
			test(fixture{T: t, sessions: sessions, memories: sessions.Memories()})
		})
	}
}

// Sample returns a record in which every field but Asleep and Patch is set. Its manifest follows from its number.
func Sample(number uint8) checkpoint.Record {
	return checkpoint.Record{
		Number: uint64(number), Manifest: checkpoint.Hash{number}, Size: 5 << 30, TakenAt: time.Unix(1_700_000_000, 123).UTC(),
		Nodes: []string{"n1", "n2"}, StateDigest: 1<<63 + 9, LeftOut: 2, Worker: "w1", Stay: 1<<62 + 3, Sync: true, Lost: 4, LostUnknown: true,
	}
}

// fixture is one test with its registry.
type fixture struct {
	*testing.T

	sessions Sessions
	memories checkpoint.Registry
}

func (f fixture) open(id driver.SessionID) driver.Session {
	f.Helper()
	s, err := f.sessions.OpenSession(f.Context(), driver.Session{
		ID: id, Pool: "ml", Home: "w1", TTL: 72 * time.Hour, Metadata: map[string]string{"user": "7"}, OpenedAt: time.Unix(1, 0),
		Affinity: driver.AffinityStrictQueue, Concurrent: true, Availability: driver.AvailabilityLocal,
	})
	f.must(err)
	return s
}

// openWithMemory opens a session whose record is Sample(1).
func (f fixture) openWithMemory(id driver.SessionID) driver.Session {
	f.Helper()
	s := f.open(id)
	f.must(f.set(s, checkpoint.Hash{}, Sample(1)))
	return s
}

func (f fixture) set(s driver.Session, from checkpoint.Hash, next checkpoint.Record) error {
	return f.memories.SetMemory(f.Context(), s.ID, s.Epoch, from, next)
}

func (f fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f fixture) wantReason(err error, want errdefs.Reason) {
	f.Helper()
	if errdefs.ReasonOf(err) != want {
		f.Errorf("the error is %v, want %s", err, want)
	}
}

func (f fixture) wantRow(s driver.Session, record checkpoint.Record) {
	f.Helper()
	got, _ := f.memories.Row(s.ID)
	want := checkpoint.Row{Record: record, Session: s.ID, Pool: s.Pool, Home: s.Home, Epoch: s.Epoch, Owner: s.Owner.Node}
	if d := cmp.Diff(want, got, cmpopts.EquateEmpty()); d != "" {
		f.Errorf("the row of %s (-want +got):\n%s", s.ID, d)
	}
}

// wantListed checks which sessions Rows lists, and that Row agrees.
func (f fixture) wantListed(want ...driver.SessionID) {
	f.Helper()
	f.must(f.memories.Consistent(f.Context()))
	rows := f.memories.Rows()
	got := make([]driver.SessionID, 0, len(rows))
	named := f.memories.Manifests()
	if len(named) != len(rows) {
		f.Errorf("%d rows name %d manifests", len(rows), len(named))
	}
	for _, listed := range rows {
		got = append(got, listed.Session)
		if !slices.Contains(named, listed.Manifest) {
			f.Errorf("Manifests lacks that of %s", listed.Session)
		}
		if row, _ := f.memories.Row(listed.Session); !cmp.Equal(row, listed) {
			f.Errorf("Rows has %+v, and Row %+v", listed, row)
		}
	}
	inAnyOrder := cmpopts.SortSlices(func(a, b driver.SessionID) bool { return a < b })
	if d := cmp.Diff(want, got, inAnyOrder, cmpopts.EquateEmpty()); d != "" {
		f.Errorf("the sessions with a record (-want +got):\n%s", d)
	}
}

// succeeded counts the nil errors. Every other error must have the reason refusal.
func (f fixture) succeeded(errs []error, refusal errdefs.Reason) (count int) {
	f.Helper()
	for _, err := range errs {
		if err == nil {
			count++
			continue
		}
		f.wantReason(err, refusal)
	}
	return count
}
