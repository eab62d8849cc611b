package discover

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// The files of a host's folders.
const (
	RecordFile = "host.json" // in the data directory: a Record
	SocketFile = "api.sock"  // in the run folder
	OwnerFile  = "data-dir"  // in the run folder: path of its data directory; empty: a private host's
	LockFile   = "lock"      // in both: the pid of the host that has the folder
)

// Record describes a live host. It's written to the data directory's host.json.
type Record struct {
	PID       int       `json:"pid"`
	Node      string    `json:"node"`
	Socket    string    `json:"socket"`
	Version   string    `json:"version"`
	StartedAt time.Time `json:"started_at"`

	// Start, Boot and PIDNamespace say which process PID means: the start time as in
	// proc(5), the run of the kernel, and the namespace that counts the pid. They are empty
	// off Linux.
	Start        uint64 `json:"start,omitempty"`
	Boot         string `json:"boot,omitempty"`
	PIDNamespace string `json:"pid_namespace,omitempty"`
	// DataDir is the data directory that the record was written for. A copy of that directory has the record
	// too.
	DataDir string `json:"data_dir,omitempty"`
	// OwnProcess says that the process is this host and nothing else, and stops it at SIGTERM.
	// It's false for a host inside another program.
	OwnProcess bool `json:"own_process,omitempty"`
	// Stopping says that the host ends after its running calls. Another SIGTERM would cut them off.
	Stopping bool `json:"stopping,omitempty"`
	// Awaits is a sentence about the stored jobs that the stop waits for; empty: it waits for none.
	Awaits string `json:"awaits,omitempty"`
}

// ReadRecord reads a data directory's host.json. The file exists while a host has the
// directory, and remains when a host was killed: dial the socket to tell the
// difference.
func ReadRecord(dataDir string) (Record, error) {
	var r Record
	b, err := os.ReadFile(filepath.Join(dataDir, RecordFile))
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(b, &r); err != nil {
		return r, fmt.Errorf("%s: %w", filepath.Join(dataDir, RecordFile), err)
	}
	return r, nil
}
