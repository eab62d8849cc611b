package driver

import (
	"context"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// A ProcessRegistry is a [Registry] that also records the processes of workers. The record
// outlives the host, so that the next host knows which processes there may be to adopt or
// to end. The engine tells it of each worker that enters service or is gone, in the
// background of all calls. drivertest.TestProcessRegistry is its contract as a test.
type ProcessRegistry interface {
	// ClaimProcess records a worker's process, in place of the worker's former record if
	// there is one. It returns the record with its epoch, which is higher than any before.
	// It blocks until the record is as durable as the registry makes it. Errors: no_quorum;
	// queue_full when there are too many records; invalid_arguments for a worker id that
	// isn't 1 to 256 bytes of UTF-8, or other texts that are longer.
	ClaimProcess(ctx context.Context, p ProcessRecord) (ProcessRecord, error)
	// ReleaseProcess forgets a worker's process. It's no error if there is no record of it.
	ReleaseProcess(ctx context.Context, worker WorkerID) error
	// Processes returns all records, sorted by worker.
	Processes(ctx context.Context) ([]ProcessRecord, error)
}

// ProcessRecord says which process a worker is, and on which machine.
type ProcessRecord struct {
	Worker  WorkerID
	Pool    string
	Node    string // the host that owns it
	Epoch   uint64 // grows with each claim
	Process Process
	Machine MachineID // the boot and namespace in which Process is valid
	// Owner is the start of a node that claimed the process. The registry sets it. Zero on
	// a host without other nodes.
	Owner Owner
	// Unverified says that Owner isn't running any more, and that it isn't known yet what
	// became of the process. Only a registry sets it.
	Unverified bool
}

// MachineID names one boot of one machine, and the pid namespace in it. A pid seen under
// one MachineID is meaningful only under the same one. An empty field is unknown, and
// equals no other.
type MachineID struct {
	Machine      string // content of /etc/machine-id, for example
	Boot         string // content of /proc/sys/kernel/random/boot_id, for example
	PIDNamespace string // target of /proc/self/ns/pid, for example: "pid:[4026531836]"
}

// Same reports whether a pid seen at m means the same process at other.
func (m MachineID) Same(other MachineID) bool {
	return m == other && m.Machine != "" && m.Boot != "" && m.PIDNamespace != ""
}

// Validate fails with invalid_arguments for a record that registries refuse.
func (p ProcessRecord) Validate() error {
	if err := names.CheckID("worker", string(p.Worker)); err != nil {
		return err
	}
	for _, s := range []string{p.Pool, p.Node, p.Machine.Machine, p.Machine.Boot, p.Machine.PIDNamespace} {
		if len(s) > names.MaxID || !utf8.ValidString(s) {
			return errdefs.New(errdefs.InvalidArguments, "the record of worker %q has a text of %d bytes, which isn't at most %d bytes of UTF-8",
				names.Cut(string(p.Worker)), len(s), names.MaxID)
		}
	}
	return nil
}
