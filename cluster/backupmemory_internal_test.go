package cluster

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// scriptedStore lets a test act while a backup pins. Its archives are empty, and an import has each
// wanted checkpoint, with 1 as the second byte of its hash.
type scriptedStore struct {
	pin    func(checkpoint.Row) error
	wanted []checkpoint.Hash
}

func (s *scriptedStore) Export() checkpoint.Export                      { return s }
func (s *scriptedStore) Pin(_ context.Context, of checkpoint.Row) error { return s.pin(of) }
func (*scriptedStore) Close()                                           {}

func (*scriptedStore) Write(context.Context, io.Writer) (map[checkpoint.Hash]error, error) {
	return nil, nil
}

func (s *scriptedStore) Import(_ context.Context, _ io.Reader, wanted []checkpoint.Hash) (checkpoint.Imported, error) {
	s.wanted = wanted
	imported := checkpoint.Imported{Manifests: map[checkpoint.Hash]checkpoint.Hash{}, Nodes: []string{"here"}, Release: func() {}}
	for _, h := range wanted {
		imported.Manifests[h] = checkpoint.Hash{h[0], 1}
	}
	return imported, nil
}

func TestBackupTakesTheNewerRowOfASessionWhoseCheckpointIsGone(t *testing.T) {
	t.Parallel()
	inBubble(t, 1, func(r *rig) {
		n, newer := r.nodes["n1"], sleeping()
		newer.Number, newer.Manifest = 6, checkpoint.Hash{2}
		busy := r.openWithMemory("n1", "busy", sleeping())
		r.openWithMemory("n1", "closed", sleeping())
		r.openWithMemory("n1", "lost", sleeping())
		store := &scriptedStore{pin: func(of checkpoint.Row) (err error) {
			switch {
			case of.Manifest == newer.Manifest:
				return nil
			case of.Session == "busy":
				_, err = n.SetState(r.Context(), "busy", busy.Epoch, driver.StateChange{Key: "k", Value: []byte("newer")})
				err = firstOf(err, n.Memories().SetMemory(r.Context(), "busy", busy.Epoch, of.Manifest, newer))
			case of.Session == "closed":
				err = n.CloseSession(r.Context(), "closed", false)
			}
			return firstOf(err, errdefs.New(errdefs.NotFound, "it's missing"))
		}}
		var file bytes.Buffer
		report, err := n.BackupWith(r.Context(), &file, store, nil)
		if err != nil || report.Included != 1 || report.Lacking != 1 || !strings.Contains(report.Reasons[0], `"lost": it's missing`) {
			r.Fatalf("%+v, %v", report, err)
		}
		b, err := readBackup(&file, 1<<20)
		if err != nil {
			r.Fatal(err)
		}
		row := b.snapshot.Session("busy")
		if row.Memory.Manifest != newer.Manifest || string(row.Values["k"].Bytes) != "newer" || b.snapshot.Sessions() != 2 {
			r.Errorf("the backup has %v, and busy is %+v", b.snapshot.SessionIDs(), row)
		}
	})
}

func TestRestoredRecordClaimsOnlyWhatItsCheckpointHad(t *testing.T) {
	t.Parallel()
	var file bytes.Buffer
	store := &scriptedStore{pin: func(checkpoint.Row) error { return nil }}
	inBubble(t, 1, func(r *rig) {
		for id, record := range map[string]checkpoint.Record{
			"asleep": {Asleep: true, Lost: 2}, "sync": {Sync: true}, "awake": {}, "open": {}, "other pool": {},
		} {
			record.Number, record.Manifest, record.Nodes, record.Worker, record.Stay = 5, checkpoint.Hash{1}, []string{"old"}, "w1", 7
			r.openWithMemory("n1", id, record)
		}
		if _, err := r.nodes["n1"].BackupWith(r.Context(), &file, store, nil); err != nil {
			r.Fatal(err)
		}
	})
	inBubble(t, 1, func(r *rig) {
		n := r.nodes["n1"]
		r.openWithMemory("n1", "open", sleeping())
		if _, err := n.OpenSession(r.Context(), driver.Session{ID: "other pool", Pool: "other"}); err != nil {
			r.Fatal(err)
		}
		_, err := n.RestoreSessions(r.Context(), bytes.NewReader(file.Bytes()), driver.SessionRestore{})
		wantReason(r, err, errdefs.InvalidArguments)
		counts, err := n.RestoreSessionsWith(r.Context(), bytes.NewReader(file.Bytes()), driver.SessionRestore{}, store)
		if err != nil || counts != (driver.RestoreCounts{Total: 5, Restored: 3, Kept: 2}) || len(store.wanted) != 3 {
			r.Fatalf("%+v with %d checkpoints: %v", counts, len(store.wanted), err)
		}
		for id, want := range map[driver.SessionID]checkpoint.Record{"asleep": {Lost: 2}, "sync": {Sync: true}, "awake": {LostUnknown: true}} {
			want.Number, want.Manifest, want.Nodes, want.Asleep = 6, checkpoint.Hash{1, 1}, []string{"here"}, true
			r.wantMemory("n1", id, want)
		}
		r.wantMemory("n1", "open", sleeping())
		counts, err = n.RestoreSessionsWith(r.Context(), &file, driver.SessionRestore{Only: []driver.SessionID{"other pool"}, Replace: true}, store)
		if err != nil || counts.WithoutMemory != 1 {
			r.Errorf("%+v, %v", counts, err)
		}
		r.wantMemory("n1", "other pool", emptied(6))
	})
}
