package sqlstore

import (
	"context"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/jobstore"
)

func unstoredFile(attempt string) string { return "outcome-" + attempt + ".json" }

// unstored is an outcome that the database didn't take before a stop. It's a file in the data directory until the next start.
type unstored struct {
	Seq     int64            `json:"seq"`
	Nonce   string           `json:"nonce"`
	Serial  int64            `json:"serial"`
	Taken   int64            `json:"taken"`
	Verdict jobstore.Verdict `json:"verdict"`
	Outcome []byte           `json:"outcome"` // as in the table outcome
	Node    string           `json:"node,omitempty"`
	Worker  string           `json:"worker,omitempty"`
}

func (s *store) keepOutcome(j job, o jobstore.Outcome) {
	kept := unstored{Seq: j.seq, Nonce: j.Nonce, Serial: j.Serial, Taken: j.taken, Verdict: o.Verdict, Outcome: encodeOutcome(o.Result, o.Err)}
	kept.Node, kept.Worker = o.Node, o.Worker
	if err := replaceFile(filepath.Join(s.folder(), unstoredFile(j.attemptName())), seal(kept, nil)); err != nil {
		s.cfg.Log.Error("a job's outcome is lost: neither the database nor the data directory takes it", "job", j.id, "error", err)
	}
}

// storeKeptOutcomes runs before each rescue, which would take these outcomes for lost. Only the upkeep calls it.
func (s *store) storeKeptOutcomes(ctx context.Context) error {
	for len(s.kept) > 0 {
		if err := s.storeKept(ctx, s.kept[0]); err != nil {
			return err
		}
		s.kept = s.kept[1:]
	}
	return nil
}

func (s *store) storeKept(ctx context.Context, path string) error {
	var kept unstored
	data, err := os.ReadFile(path)
	if err != nil || !unseal(data, nil, &kept) || len(kept.Outcome) == 0 {
		s.cfg.Log.Error("a job's outcome can't be read or is damaged; its file stays", "file", path, "error", err)
		return nil
	}
	o := jobstore.Outcome{Verdict: kept.Verdict, Node: kept.Node, Worker: kept.Worker}
	o.Result, o.Err = decodeOutcome(kept.Outcome)
	ran := job{seq: kept.Seq, taken: kept.Taken, detail: detail{Nonce: kept.Nonce, Serial: kept.Serial}}
	if _, err := s.finish(ctx, ran, o); err != nil {
		return err
	}
	_ = os.Remove(path) // A second time, the outcome is that of an earlier attempt.
	return nil
}

func (s *store) findKeptOutcomes() (paths []string) {
	entries, _ := os.ReadDir(s.folder()) // A node may have no such folder.
	for _, entry := range entries {
		if isKept, _ := filepath.Match(unstoredFile("*"), entry.Name()); isKept {
			paths = append(paths, filepath.Join(s.folder(), entry.Name()))
		}
	}
	return paths
}
