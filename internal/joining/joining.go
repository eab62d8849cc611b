package joining

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/discover"
)

const file = "joining.json"

// Announce writes a record into its data directory, where it stays until withdraw is called.
func Announce(r discover.Record) (withdraw func()) {
	path := filepath.Join(r.DataDir, file)
	if text, err := json.Marshal(r); err == nil {
		_ = os.WriteFile(path, text, 0o600) // a node starts on a full disk too
	}
	return func() { _ = os.Remove(path) } // Read prefers host.json to a file that stays
}

// Read returns the record of a directory's latest start, if that start has no host.json yet. Its
// process may have been killed since.
func Read(dataDir string) (r discover.Record, found bool) {
	text, err := os.ReadFile(filepath.Join(dataDir, file))
	if err != nil || json.Unmarshal(text, &r) != nil {
		return discover.Record{}, false
	}
	listening, err := discover.ReadRecord(dataDir)
	return r, err != nil || listening.StartedAt.Before(r.StartedAt)
}
