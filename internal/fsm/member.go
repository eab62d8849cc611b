package fsm

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Member is a node as the registry has it.
type Member struct {
	ID          string
	Name        string // for people
	Address     string // where other nodes reach it
	API         string // where clients reach it; empty if it serves no clients
	Machine     driver.MachineID
	Process     driver.Process // the host's own
	Incarnation uint64         // an epoch, which grows with each registration
	Nonce       string         // random, one for each start
	MinVersion  uint32         // of the registry's rules that it knows
	MaxVersion  uint32
	Status      Status
	RehomeAfter time.Duration // how long its sessions wait for it when it's down
	Pause       time.Duration // the time within which a pausing node is back
	// LeaseLength is the most time that a lease of the node has left, whichever leader granted it. If
	// it's zero, the leader's timing gives the length.
	LeaseLength time.Duration
}

// Status is how a node is.
type Status string

// The statuses. Only a node that is up gets sessions. A node that is draining or pausing keeps the
// sessions that it has.
const (
	StatusUp       Status = "up"
	StatusDraining Status = "draining"
	StatusDown     Status = "down"    // its lease has ended
	StatusLeft     Status = "left"    // removed; its id can't come back
	StatusPausing  Status = "pausing" // it has ended for a while, or is about to
)

// Serves reports whether the member may own sessions.
func (m *Member) Serves() bool {
	return m.Status == StatusUp || m.Status == StatusDraining || m.Status == StatusPausing
}

// Owner answers for a session: one incarnation of one node. The zero value is a
// host that is no node.
type Owner = driver.Owner

// MemberToWire writes a member as the log and other nodes have it.
func MemberToWire(m Member) *snakepitv1.NodeRecord {
	w := &snakepitv1.NodeRecord{
		Id: m.ID, Name: m.Name, ClusterAddress: m.Address, ApiAddress: m.API,
		MachineId: m.Machine.Machine, BootId: m.Machine.Boot, PidNamespace: m.Machine.PIDNamespace,
		Pid: int64(m.Process.PID), StartTime: m.Process.StartTime,
		Incarnation: m.Incarnation, Nonce: m.Nonce, MinVersion: m.MinVersion, MaxVersion: m.MaxVersion,
		Status: statusToWire(m.Status),
	}
	if m.RehomeAfter != 0 {
		w.RehomeAfter = durationpb.New(m.RehomeAfter)
	}
	if m.Pause != 0 {
		w.Pause = durationpb.New(m.Pause)
	}
	if m.LeaseLength != 0 {
		w.LeaseLength = durationpb.New(m.LeaseLength)
	}
	return w
}

// MemberFromWire reads what MemberToWire wrote.
func MemberFromWire(w *snakepitv1.NodeRecord) Member {
	return Member{
		ID: w.GetId(), Name: w.GetName(), Address: w.GetClusterAddress(), API: w.GetApiAddress(),
		Machine:     driver.MachineID{Machine: w.GetMachineId(), Boot: w.GetBootId(), PIDNamespace: w.GetPidNamespace()},
		Process:     driver.Process{PID: int(w.GetPid()), StartTime: w.GetStartTime()},
		Incarnation: w.GetIncarnation(), Nonce: w.GetNonce(), MinVersion: w.GetMinVersion(), MaxVersion: w.GetMaxVersion(),
		Status: statusFromWire(w.GetStatus()), RehomeAfter: w.GetRehomeAfter().AsDuration(), Pause: w.GetPause().AsDuration(),
		LeaseLength: w.GetLeaseLength().AsDuration(),
	}
}

func statusToWire(s Status) snakepitv1.NodeStatus {
	switch s {
	case StatusUp:
		return snakepitv1.NodeStatus_NODE_STATUS_UP
	case StatusDraining:
		return snakepitv1.NodeStatus_NODE_STATUS_DRAINING
	case StatusDown:
		return snakepitv1.NodeStatus_NODE_STATUS_DOWN
	case StatusLeft:
		return snakepitv1.NodeStatus_NODE_STATUS_LEFT
	case StatusPausing:
		return snakepitv1.NodeStatus_NODE_STATUS_PAUSING
	}
	return snakepitv1.NodeStatus_NODE_STATUS_UNSPECIFIED
}

// statusFromWire returns the empty Status for an unknown status, which the machine refuses.
func statusFromWire(w snakepitv1.NodeStatus) Status {
	for _, s := range []Status{StatusUp, StatusDraining, StatusDown, StatusLeft, StatusPausing} {
		if statusToWire(s) == w {
			return s
		}
	}
	return ""
}
