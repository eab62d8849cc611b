package assembly

import (
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// Record describes a live host. It's written to the data directory's host.json.
type Record = discover.Record

// identify adds the process's start time, boot and PID namespace to a record.
func identify(r *Record) {
	id, err := proc.Identify(r.PID)
	if err != nil {
		return // The record then has only a pid, and no command signals a process by that alone.
	}
	r.Start, r.Boot, r.PIDNamespace = id.Start, proc.BootID(), proc.PIDNamespace()
}

// InUse reports whether a live host has a data directory. A host that starts there at the same
// moment waits for the answer.
func InUse(dataDir string) (bool, error) { return datadir.InUse(dataDir) }

// ReadRecord reads a data directory's host.json. The file exists while a host has the
// directory, and remains when a host was killed: dial the socket to tell the
// difference.
func ReadRecord(dataDir string) (Record, error) { return discover.ReadRecord(dataDir) }

// LogDir is the folder of a data directory with the workers' logs: WORKER.log, and
// WORKER.log.1 for the one before.
func LogDir(dataDir string) string { return datadir.LogDir(dataDir) }
