package fsm

import (
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/checkpoint/recordwire"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func sessionToWire(s driver.Session) *snakepitv1.SessionRecord {
	w := &snakepitv1.SessionRecord{
		Id: string(s.ID), Pool: s.Pool, Home: string(s.Home), Epoch: s.Epoch, Metadata: s.Metadata,
		Affinity: string(s.Affinity), Concurrent: s.Concurrent, Owner: s.Owner.Node, OwnerIncarnation: s.Owner.Incarnation,
		Availability: string(s.Availability), FormerPools: s.FormerPools,
	}
	if s.TTL != 0 {
		w.Ttl = durationpb.New(s.TTL)
	}
	if !s.OpenedAt.IsZero() {
		w.OpenedAt = timestamppb.New(s.OpenedAt)
	}
	return w
}

func sessionFromWire(w *snakepitv1.SessionRecord) driver.Session {
	s := driver.Session{
		ID: driver.SessionID(w.GetId()), Pool: w.GetPool(), Home: driver.WorkerID(w.GetHome()), Epoch: w.GetEpoch(),
		TTL: w.GetTtl().AsDuration(), Metadata: w.GetMetadata(), Affinity: driver.Affinity(w.GetAffinity()), Concurrent: w.GetConcurrent(),
		Owner:        driver.Owner{Node: w.GetOwner(), Incarnation: w.GetOwnerIncarnation()},
		Availability: driver.Availability(w.GetAvailability()), FormerPools: w.GetFormerPools(),
	}
	if w.GetOpenedAt() != nil {
		s.OpenedAt = w.GetOpenedAt().AsTime()
	}
	return s
}

func processToWire(p driver.ProcessRecord) *snakepitv1.WorkerProcess {
	return &snakepitv1.WorkerProcess{
		Worker: string(p.Worker), Pool: p.Pool, Node: p.Node, Epoch: p.Epoch,
		Pid: int64(p.Process.PID), StartTime: p.Process.StartTime,
		MachineId: p.Machine.Machine, BootId: p.Machine.Boot, PidNamespace: p.Machine.PIDNamespace,
		Owner: p.Owner.Node, OwnerIncarnation: p.Owner.Incarnation,
	}
}

func processFromWire(w *snakepitv1.WorkerProcess) driver.ProcessRecord {
	return driver.ProcessRecord{
		Worker: driver.WorkerID(w.GetWorker()), Pool: w.GetPool(), Node: w.GetNode(), Epoch: w.GetEpoch(),
		Process: driver.Process{PID: int(w.GetPid()), StartTime: w.GetStartTime()},
		Machine: driver.MachineID{Machine: w.GetMachineId(), Boot: w.GetBootId(), PIDNamespace: w.GetPidNamespace()},
		Owner:   driver.Owner{Node: w.GetOwner(), Incarnation: w.GetOwnerIncarnation()},
	}
}

// rowToWire leaves out the session's state and the record of its memory, which only a snapshot has.
func rowToWire(r *Session) *snakepitv1.SessionRecord {
	return sessionToWire(r.Session)
}

// savedSession has the session's state and the record of its memory as well.
func savedSession(r *Session) *snakepitv1.SessionRecord {
	w := rowToWire(r)
	w.Memory = recordwire.Encode(r.Memory)
	for _, key := range slices.Sorted(maps.Keys(r.Values)) {
		v := r.Values[key]
		w.State = append(w.State, &snakepitv1.StateEntry{Key: key, Value: v.Bytes, Version: v.Version})
	}
	return w
}

// savedFromWire reads what savedSession wrote. It fails for a record of memory that is beyond its limits.
func savedFromWire(w *snakepitv1.SessionRecord) (Session, error) {
	r := rowFromWire(w)
	record, err := recordwire.Decode(w.GetMemory())
	if record.Exists() {
		r.Memory = new(record)
	}
	return r, err
}

// rowFromWire ignores a record of memory, so OpenSession can't bring one in.
func rowFromWire(w *snakepitv1.SessionRecord) Session {
	r := Session{Session: sessionFromWire(w)}
	for _, e := range w.GetState() {
		if r.Values == nil {
			r.Values = map[string]Value{}
		}
		r.Values[e.GetKey()] = Value{Bytes: e.GetValue(), Version: e.GetVersion()}
	}
	return r
}

// Outcome is what a command came to. Err has a reason, a message and a hint, and nothing
// else. The rows that Session, Process and Node point to never change.
type Outcome struct {
	Err     *errdefs.Error
	Session *Session
	Process *driver.ProcessRecord
	Node    *Member
	Version uint64 // of what was written to a session's state
	Index   uint64 // of the entry; only in an answer
	Claims  *snakepitv1.ClaimRefusals
}

// OutcomeToWire writes an outcome for the node that forwarded the command, and for a
// snapshot.
func OutcomeToWire(o Outcome) *snakepitv1.RegistryOutcome {
	w := &snakepitv1.RegistryOutcome{}
	if o.Err != nil {
		w.Reason, w.Message, w.Hint = string(o.Err.Reason), o.Err.Message, o.Err.Hint
	}
	if o.Session != nil {
		w.Session = rowToWire(o.Session)
	}
	if o.Process != nil {
		w.Process = processToWire(*o.Process)
	}
	if o.Node != nil {
		w.Node = MemberToWire(*o.Node)
	}
	w.Version, w.Claims = o.Version, o.Claims
	return w
}

// OutcomeFromWire reads what OutcomeToWire wrote.
func OutcomeFromWire(w *snakepitv1.RegistryOutcome) Outcome {
	var o Outcome
	if w.GetReason() != "" {
		o.Err = &errdefs.Error{Reason: errdefs.Reason(w.GetReason()), Message: w.GetMessage(), Hint: w.GetHint()}
	}
	if w.GetSession() != nil {
		s := rowFromWire(w.GetSession())
		o.Session = &s
	}
	if w.GetProcess() != nil {
		p := processFromWire(w.GetProcess())
		o.Process = &p
	}
	if w.GetNode() != nil {
		m := MemberFromWire(w.GetNode())
		o.Node = &m
	}
	o.Version, o.Claims = w.GetVersion(), w.GetClaims()
	return o
}

// offeredToWire has the same fields of a tool as the host's own API.
func offeredToWire(t driver.OfferedTool) *snakepitv1.OfferedTool {
	return &snakepitv1.OfferedTool{Pool: t.Pool, Exposed: t.Exposed, Override: t.Override, Tool: &snakepitv1.Tool{
		Name: t.Name, Description: t.Description, InputSchema: t.InputSchema, OutputSchema: t.OutputSchema, Types: t.Types,
		Stream: t.Stream, InputStream: t.InputStream, Idempotent: t.Idempotent, Cancel: t.Cancel,
		TimeoutUs: uint64(max(t.Timeout, 0) / time.Microsecond),
	}}
}

func offeredFromWire(w *snakepitv1.OfferedTool) driver.OfferedTool {
	t := w.GetTool()
	return driver.OfferedTool{Pool: w.GetPool(), Exposed: w.GetExposed(), Override: w.GetOverride(), Tool: driver.Tool{
		Name: t.GetName(), Description: t.GetDescription(), InputSchema: t.GetInputSchema(), OutputSchema: t.GetOutputSchema(), Types: t.GetTypes(),
		Stream: t.GetStream(), InputStream: t.GetInputStream(), Idempotent: t.GetIdempotent(), Cancel: t.GetCancel(),
		Timeout: fromMicros(t.GetTimeoutUs()),
	}}
}

// fromMicros turns microseconds into a duration of at most 285 years.
func fromMicros(us uint64) time.Duration {
	const most = 1 << 53
	return time.Duration(min(us, most)) * time.Microsecond //nolint:gosec // bounded
}
