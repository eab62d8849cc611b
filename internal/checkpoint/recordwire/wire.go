// Package recordwire converts the record of a session's memory to and from its message, for the registry and for the
// requests between nodes.
package recordwire

import (
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Encode returns nil for nil.
func Encode(r *checkpoint.Record) *snakepitv1.MemoryRecord {
	if r == nil {
		return nil
	}
	w := &snakepitv1.MemoryRecord{
		Number: r.Number, Manifest: EncodeHash(r.Manifest), Size: r.Size, Nodes: r.Nodes, StateDigest: r.StateDigest, LeftOut: r.LeftOut,
		Worker: string(r.Worker), Stay: r.Stay, Asleep: r.Asleep, Sync: r.Sync, Lost: r.Lost, LostUnknown: r.LostUnknown,
		Failing: r.Failing,
	}
	if r.Patch != "" {
		w.Patch = []byte(r.Patch)
	}
	if !r.TakenAt.IsZero() {
		w.TakenAt = timestamppb.New(r.TakenAt)
	}
	return w
}

// Decode returns the zero record for nil. It fails with invalid_arguments for a field beyond its limit.
func Decode(w *snakepitv1.MemoryRecord) (checkpoint.Record, error) {
	manifest, err := DecodeHash(w.GetManifest())
	if err != nil {
		return checkpoint.Record{}, err
	}
	r := checkpoint.Record{
		Number: w.GetNumber(), Manifest: manifest, Size: w.GetSize(), Nodes: w.GetNodes(), StateDigest: w.GetStateDigest(), LeftOut: w.GetLeftOut(),
		Worker: driver.WorkerID(w.GetWorker()), Stay: w.GetStay(), Asleep: w.GetAsleep(), Sync: w.GetSync(), Lost: w.GetLost(), LostUnknown: w.GetLostUnknown(),
		Failing: w.GetFailing(), Patch: checkpoint.Patch(w.GetPatch()),
	}
	if w.GetTakenAt() != nil {
		r.TakenAt = w.GetTakenAt().AsTime()
	}
	return r, r.Validate()
}

// DecodeHash reads no bytes as the zero hash. It fails with invalid_arguments for a wrong length.
func DecodeHash(b []byte) (checkpoint.Hash, error) {
	var h checkpoint.Hash
	if len(b) != 0 && len(b) != len(h) {
		return h, errdefs.New(errdefs.InvalidArguments, "the hash of a manifest has %d bytes, not %d", len(h), len(b))
	}
	copy(h[:], b)
	return h, nil
}

// EncodeHash returns nil for the zero hash.
func EncodeHash(h checkpoint.Hash) []byte {
	if h.IsZero() {
		return nil
	}
	return h[:]
}
