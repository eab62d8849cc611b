package backend

import (
	"time"

	"github.com/snakepit-go/snakepit/host"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// SessionMemory is how a session's memory is, as `sessions` shows it.
type SessionMemory struct {
	Size            uint64    `json:"size" doc:"size of its last checkpoint in bytes"`
	CheckpointAt    time.Time `json:"checkpoint_at,omitzero" doc:"when that checkpoint was taken; absent if there is none yet"`
	Nodes           []string  `json:"nodes,omitempty" doc:"names of the nodes that have the checkpoint"`
	Asleep          bool      `json:"asleep" doc:"true: no worker has the memory, and the session's next call loads it"`
	UnpicklableKeys int       `json:"unpicklable_keys,omitzero" doc:"how many keys the checkpoint lacks, because they can't be pickled; the host's log names them"`
	LostCalls       uint64    `json:"lost_calls,omitzero" doc:"calls that were lost with a worker; absent again after the session's next checkpoint"`
	MayHaveLostMore bool      `json:"may_have_lost_more,omitzero" doc:"true: further calls may be lost, because the host that counted them was lost too"`
	CheckpointsFail bool      `json:"checkpoints_fail,omitzero" doc:"true: the last attempt at a checkpoint has failed; the log of the session's node says why"`
	Unloadable      bool      `json:"unloadable,omitzero" doc:"true: the last attempt to load the checkpoint has failed; the log of the session's node says why"`
}

func sessionMemoryOf(m *host.SessionMemory) *SessionMemory {
	if m == nil {
		return nil
	}
	return new(SessionMemory(*m))
}

func sessionMemoryFromWire(w *snakepitv1.SessionMemoryStatus) *host.SessionMemory {
	if w == nil {
		return nil
	}
	return &host.SessionMemory{
		Size: w.GetSize(), CheckpointAt: date(w.GetCheckpointAt()), Nodes: w.GetNodes(), Asleep: w.GetAsleep(),
		UnpicklableKeys: int(w.GetUnpicklableKeys()), LostCalls: w.GetLostCalls(), MayHaveLostMore: w.GetMayHaveLostMore(),
		CheckpointsFail: w.GetCheckpointsFail(), Unloadable: w.GetUnloadable(),
	}
}
