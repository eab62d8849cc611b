package fsm

import (
	"bufio"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// maxRecord is the size of the largest record of a snapshot, in bytes: an origin
// with as many outcomes as it can have.
const maxRecord = 16 << 20

// Snapshot is the registry as it was at one index of the log. It doesn't change with the
// machine.
type Snapshot struct {
	state *state
}

// Persist implements [raft.FSMSnapshot]. It runs while the machine goes on. When it fails,
// Raft logs that, keeps its log and tries again later.
func (s *Snapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.Write(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements [raft.FSMSnapshot].
func (s *Snapshot) Release() {}

// Write writes the registry as records. Equal registries give equal bytes.
func (s *Snapshot) Write(to io.Writer) error { return s.state.write(to) }

// Generation returns the snapshot's generation of epochs.
func (s *Snapshot) Generation() uint64 { return s.state.generation }

// Index returns the index of the last entry of commands in the snapshot.
func (s *Snapshot) Index() uint64 { return s.state.index }

// Rules is the version of the rules that is needed to read it.
func (s *Snapshot) Rules() uint32 { return s.state.level() }

// Cluster returns the cluster's id, which is empty if the cluster hasn't been named.
func (s *Snapshot) Cluster() string { return s.state.cluster }

// Sessions returns the number of sessions in the snapshot.
func (s *Snapshot) Sessions() int { return len(s.state.sessions) }

// HasNodes is false for the registry of a host that is no node of a cluster.
func (s *Snapshot) HasNodes() bool { return len(s.state.nodes) > 0 }

// SessionIDs are the ids of its sessions, sorted.
func (s *Snapshot) SessionIDs() []driver.SessionID { return slices.Sorted(maps.Keys(s.state.sessions)) }

// Session returns the session with that id, or nil if the snapshot has none.
func (s *Snapshot) Session(id driver.SessionID) *Session { return s.state.sessions[id] }

// ReplaceSession gives the snapshot another row for a session. With nil it removes the session.
func (s *Snapshot) ReplaceSession(id driver.SessionID, row *Session) {
	if row == nil {
		delete(s.state.sessions, id)
		return
	}
	s.state.sessions[id] = row
}

// BeginAnew makes the snapshot the registry of a new cluster without nodes.
func (s *Snapshot) BeginAnew(cluster string, generation uint64) {
	s.state.beginAnew(cluster, generation)
}

// NoteLostWrites begins a generation of a registry that may lack its last writes. Any session may have stored
// something in them, also for the first time, so each session is told.
func (s *Snapshot) NoteLostWrites(generation uint64) {
	s.state.generation = generation
	for _, row := range s.state.sessions {
		if row.Memory == nil {
			s.state.putMemory(row, &checkpoint.Record{Number: 1, Asleep: true})
		}
	}
	s.state.noteLostWrites()
}

// KeepOnly makes the snapshot the registry of a new cluster whose other nodes have left, and gives
// their ids. The generation grows, at least to the given generation.
func (s *Snapshot) KeepOnly(node, cluster string, generation uint64) (gone []string) {
	return s.state.keepOnly(node, cluster, generation)
}

func (s *state) write(to io.Writer) error {
	w := &recordWriter{to: bufio.NewWriterSize(to, 64<<10)}
	w.write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_Header{
		Header: headerOf(s),
	}})
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		w.write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_Session{Session: savedSession(s.sessions[id])}})
	}
	for _, id := range slices.Sorted(maps.Keys(s.processes)) {
		w.write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_Process{Process: processToWire(*s.processes[id])}})
	}
	for _, id := range slices.Sorted(maps.Keys(s.nodes)) {
		w.write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_Node{Node: MemberToWire(*s.nodes[id])}})
	}
	s.saveMembers(w)
	s.saveTables(w)
	for _, id := range s.expired.OldestFirst() {
		w.write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_Expired{Expired: string(id)}})
	}
	for _, name := range s.origins.byIndex() {
		w.write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_Origin{Origin: originToWire(name, s.origins[name])}})
	}
	w.write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_End{End: &snakepitv1.SnapshotEnd{Records: w.written + 1}}})
	return w.flush()
}

// headerOf returns the header of a snapshot. It sets no field that a program of the agreed level
// doesn't know.
func headerOf(s *state) *snakepitv1.SnapshotHeader {
	h := &snakepitv1.SnapshotHeader{Version: s.level(), Generation: s.generation}
	if s.level() > 1 {
		h.Index, h.Level, h.Cluster = s.index, s.raised, s.cluster
	}
	return h
}

// recordWriter keeps the first error.
type recordWriter struct {
	to      *bufio.Writer
	written uint64
	err     error
}

func (w *recordWriter) write(r *snakepitv1.RegistryRecord) {
	if w.err != nil {
		return
	}
	options := protodelim.MarshalOptions{MarshalOptions: proto.MarshalOptions{Deterministic: true}}
	_, w.err = options.MarshalTo(w.to, r)
	w.written++
}

func (w *recordWriter) flush() error {
	if w.err != nil {
		return w.err
	}
	return w.to.Flush()
}

// ReadSnapshot reads what Write wrote. It fails with version_mismatch when a newer program
// wrote it, and with internal when it's incomplete or no snapshot.
func ReadSnapshot(from io.Reader) (*Snapshot, error) {
	s, err := readState(from)
	if err != nil {
		return nil, err
	}
	return &Snapshot{s}, nil
}

func readState(from io.Reader) (*state, error) {
	r := &recordReader{from: bufio.NewReaderSize(from, 64<<10)}
	header := r.read().GetHeader()
	if r.err != nil {
		return nil, r.err
	}
	if header == nil {
		return nil, badSnapshot("it has no header")
	}
	if err := checkVersion(header.GetVersion(), header); err != nil {
		return nil, err
	}
	s := newState()
	s.generation = header.GetGeneration()
	s.index = header.GetIndex()
	s.raised = header.GetLevel()
	s.cluster = header.GetCluster()
	for {
		record := r.read()
		if r.err != nil {
			return nil, r.err
		}
		if end := record.GetEnd(); end != nil {
			return s, r.checkEnd(end)
		}
		if err := s.restore(record); err != nil {
			return nil, err
		}
	}
}

// restore adds one record.
func (s *state) restore(record *snakepitv1.RegistryRecord) error {
	switch r := record.GetRecord().(type) {
	case *snakepitv1.RegistryRecord_Session:
		return s.restoreRow(r.Session)
	case *snakepitv1.RegistryRecord_Process:
		p := processFromWire(r.Process)
		if s.processes[p.Worker] != nil {
			return badSnapshot("a process is there twice")
		}
		s.processes[p.Worker] = &p
	case *snakepitv1.RegistryRecord_Node:
		m := MemberFromWire(r.Node)
		if s.nodes[m.ID] != nil || len(s.nodes) >= MaxNodes || m.Status == "" {
			return badSnapshot("a node is there twice, or there are too many")
		}
		s.nodes[m.ID] = &m
	case *snakepitv1.RegistryRecord_Expired:
		if id := driver.SessionID(r.Expired); s.expired.Has(id) {
			return badSnapshot("an expired session is there twice")
		}
		s.expired.Add(driver.SessionID(r.Expired))
	case *snakepitv1.RegistryRecord_Origin:
		return s.restoreOrigin(r.Origin)
	default:
		return s.restoreTables(record)
	}
	return nil
}

func (s *state) restoreRow(w *snakepitv1.SessionRecord) error {
	session, err := savedFromWire(w)
	if err != nil {
		return badSnapshot("the record of a session's memory is beyond its limits")
	}
	if s.sessions[session.ID] != nil {
		return badSnapshot("a session is there twice")
	}
	s.sessions[session.ID] = &session
	return nil
}

func (s *state) restoreOrigin(w *snakepitv1.SnapshotOrigin) error {
	if s.origins[w.GetName()] != nil || len(s.origins) >= maxOrigins || len(w.GetOutcomes()) > maxOutcomes {
		return badSnapshot("an origin is there twice, or there are too many")
	}
	o := &origin{index: w.GetIndex(), highest: w.GetHighest()}
	for _, n := range w.GetOutcomes() {
		o.outcomes = append(o.outcomes, numberedOutcome{n.GetNumber(), OutcomeFromWire(n.GetOutcome())})
	}
	s.origins[w.GetName()] = o
	return nil
}

func originToWire(name string, o *origin) *snakepitv1.SnapshotOrigin {
	w := &snakepitv1.SnapshotOrigin{Name: name, Index: o.index, Highest: o.highest}
	for _, n := range o.outcomes {
		w.Outcomes = append(w.Outcomes, &snakepitv1.SnapshotOutcome{Number: n.number, Outcome: OutcomeToWire(n.Outcome)})
	}
	return w
}

// recordReader keeps the first error.
type recordReader struct {
	from *bufio.Reader
	got  uint64
	err  error
}

func (r *recordReader) read() *snakepitv1.RegistryRecord {
	record := &snakepitv1.RegistryRecord{}
	options := protodelim.UnmarshalOptions{MaxSize: maxRecord}
	switch err := options.UnmarshalFrom(r.from, record); {
	case errors.Is(err, io.EOF):
		r.err = badSnapshot("it has no end")
	case err != nil:
		r.err = errdefs.Wrap(errdefs.Internal, err, "a snapshot of the registry can't be read")
	case record.GetRecord() == nil || unknown(record.ProtoReflect()):
		r.err = VersionMismatch(replicated.LatestRules+1, replicated.LatestRules)
	}
	r.got++
	return record
}

// checkEnd makes sure that no record is missing, and that the snapshot ends here.
func (r *recordReader) checkEnd(end *snakepitv1.SnapshotEnd) error {
	if end.GetRecords() != r.got {
		return badSnapshot("records are missing")
	}
	if _, err := r.from.ReadByte(); !errors.Is(err, io.EOF) {
		return badSnapshot("something follows its end")
	}
	return nil
}

func badSnapshot(what string) error {
	return errdefs.New(errdefs.Internal, "a snapshot of the registry is damaged: %s", what)
}
