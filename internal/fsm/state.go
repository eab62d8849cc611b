package fsm

import (
	"maps"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// generationShift makes room for 2^40 entries in each generation of epochs.
	generationShift = 40
	// MaxGeneration is the highest generation that an epoch has room for.
	MaxGeneration = 1<<(64-generationShift) - 1
	// maxExpired is how many ids of expired sessions are remembered.
	maxExpired = 10_000
	// maxProcesses is how many processes may be recorded.
	maxProcesses = 100_000
)

// state is the registry. It follows from the entries alone: every node that applies the same
// entries has the same state. The rows never change, so that they may be shared with a snapshot, an
// outcome or a reader. A new row takes the place of the old row.
type state struct {
	index      uint64 // of the last entry
	generation uint64
	raised     uint32 // the version of the rules that all nodes know; zero if it was never raised
	cluster    string // the cluster's id; empty until the cluster has been named
	sessions   map[driver.SessionID]*Session
	processes  map[driver.WorkerID]*driver.ProcessRecord
	nodes      map[string]*Member
	toolSets   map[Sum]*toolSet
	offers     map[string]*offer // by node
	tokens     map[Sum]*Token
	overrides  map[string]map[string]string // knobs by pool, never changed, only replaced
	expired    *driver.ExpiredSessions
	origins    origins
	records    *tables.Records
	claims     *tables.Claims

	// What follows is no part of the state.
	watch      *Watch        // nil: changes aren't reported
	overridden chan struct{} // receives when overrides change; nil: changes aren't reported
	catalogue  uint64        // grows when a node or what it offers changes
	lastHomes  lastHomes     // where sessions lived whose owners were lost
	lostNodes  lostNodes     // the lost owners whose sessions lastHomes may list
}

// Session is a session with its state. The engine's own driver.Session doesn't hold that state.
type Session struct {
	driver.Session

	Values map[string]Value   // its state; never changed, only replaced
	Memory *checkpoint.Record // nil if it has never used its memory; never changed, only replaced
}

// IndexOf is the index of the entry that assigned an epoch.
func IndexOf(epoch uint64) uint64 { return epoch & (1<<generationShift - 1) }

// GenerationOf is the generation of an epoch.
func GenerationOf(epoch uint64) uint64 { return epoch >> generationShift }

// position is the place in the log of the command that is run.
type position struct {
	term, epoch uint64
}

// checkTerm refuses what a leader decided in another term, because the facts that it decided upon
// may have changed.
func (p position) checkTerm(term uint64) *errdefs.Error {
	if p.term == term {
		return nil
	}
	return errdefs.New(errdefs.NotLeader, "it was decided in term %d, and this is term %d", term, p.term)
}

func newState() *state {
	return &state{
		sessions:  map[driver.SessionID]*Session{},
		processes: map[driver.WorkerID]*driver.ProcessRecord{},
		nodes:     map[string]*Member{},
		toolSets:  map[Sum]*toolSet{},
		offers:    map[string]*offer{},
		tokens:    map[Sum]*Token{},
		overrides: map[string]map[string]string{},
		expired:   driver.NewExpiredSessions(maxExpired),
		origins:   origins{},
		records:   tables.NewRecords(),
		claims:    tables.NewClaims(),
		lastHomes: lastHomes{},
		lostNodes: lostNodes{},
	}
}

// clone is a copy that doesn't change with this state.
func (s *state) clone() *state {
	return &state{
		index:      s.index,
		generation: s.generation,
		raised:     s.raised,
		cluster:    s.cluster,
		sessions:   maps.Clone(s.sessions),
		processes:  maps.Clone(s.processes),
		nodes:      maps.Clone(s.nodes),
		toolSets:   maps.Clone(s.toolSets),
		offers:     maps.Clone(s.offers),
		tokens:     maps.Clone(s.tokens),
		overrides:  maps.Clone(s.overrides),
		expired:    s.expired.Clone(),
		origins:    s.origins.clone(),
		records:    s.records.Clone(),
		claims:     s.claims.Clone(),
	}
}

// apply runs the commands of the entry at an index of the log, and returns their outcomes
// in the same order. A command that was run before isn't run again.
func (s *state) apply(e *snakepitv1.RegistryEntry, index, term uint64) []Outcome {
	s.index = index
	from := s.origins.enter(e.GetOrigin(), e.GetAnswered(), index)
	outcomes := make([]Outcome, 0, len(e.GetCommands()))
	seen := map[string]bool{}
	for _, c := range e.GetCommands() {
		at := position{term: term, epoch: s.generation<<generationShift + index}
		o, known := from.outcome(c.GetNumber())
		if !known {
			o = s.run(c, at, seen, len(e.GetCommands()))
			from.remember(c.GetNumber(), o)
		}
		outcomes = append(outcomes, o)
	}
	return outcomes
}

// run runs one command. seen has the subjects of the entry's earlier commands, because two commands
// about one thing would share an epoch.
func (s *state) run(c *snakepitv1.RegistryCommand, at position, seen map[string]bool, of int) Outcome {
	about := Subject(c)
	mustBeAlone := of > 1 && TakesOwnEntry(c)
	if seen[about] || mustBeAlone {
		return refused(errdefs.New(errdefs.Internal, "two commands of one entry are about the same"))
	}
	seen[about] = true
	if o, ok := s.runNode(c, at); ok {
		return o
	}
	if o, ok := s.runMember(c, at); ok {
		return o
	}
	if o, ok := s.runMemory(c, at); ok {
		return o
	}
	switch c := c.GetCommand().(type) {
	case *snakepitv1.RegistryCommand_OpenSession:
		return s.openSession(c.OpenSession, at.epoch)
	case *snakepitv1.RegistryCommand_BindSession:
		return s.bindSession(c.BindSession, at.epoch)
	case *snakepitv1.RegistryCommand_ForgetSession:
		return s.forgetSession(c.ForgetSession)
	case *snakepitv1.RegistryCommand_ClaimProcess:
		return s.claimProcess(c.ClaimProcess, at.epoch)
	case *snakepitv1.RegistryCommand_ReleaseProcess:
		return s.releaseProcess(c.ReleaseProcess)
	case *snakepitv1.RegistryCommand_RaiseGeneration:
		s.raiseGeneration(c.RaiseGeneration)
	}
	return Outcome{}
}

// raiseGeneration takes a higher generation as the sign of a lost log, unless the command denies that.
// The node that has lost its log records the new generation on its disk first, so the sign outlasts a crash.
func (s *state) raiseGeneration(c *snakepitv1.RaiseGeneration) {
	if c.GetGeneration() <= s.generation {
		return
	}
	s.generation = c.GetGeneration()
	if !c.GetLogIsWhole() {
		s.noteLostWrites()
	}
}

// runNode runs the commands that came with clusters of several nodes.
func (s *state) runNode(c *snakepitv1.RegistryCommand, at position) (o Outcome, ok bool) {
	switch c := c.GetCommand().(type) {
	case *snakepitv1.RegistryCommand_RegisterNode:
		return s.registerNode(c.RegisterNode, at), true
	case *snakepitv1.RegistryCommand_SetNodeStatus:
		return s.setNodeStatus(c.SetNodeStatus, at), true
	case *snakepitv1.RegistryCommand_ForgetNode:
		return s.forgetNode(c.ForgetNode), true
	case *snakepitv1.RegistryCommand_SetFeatureLevel:
		return s.setFeatureLevel(c.SetFeatureLevel, at), true
	case *snakepitv1.RegistryCommand_Rehome:
		return s.rehome(c.Rehome, at), true
	case *snakepitv1.RegistryCommand_MoveSession:
		return s.moveSession(c.MoveSession, at), true
	case *snakepitv1.RegistryCommand_SetState:
		return s.setState(c.SetState, at), true
	}
	return Outcome{}, false
}

// runMember runs the commands that came with versions 3 to 5.
func (s *state) runMember(c *snakepitv1.RegistryCommand, at position) (o Outcome, ok bool) {
	switch c := c.GetCommand().(type) {
	case *snakepitv1.RegistryCommand_PauseNode:
		return s.pauseNode(c.PauseNode), true
	case *snakepitv1.RegistryCommand_SetRehomeAfter:
		return s.setRehomeAfter(c.SetRehomeAfter, at), true
	case *snakepitv1.RegistryCommand_StoreTools:
		return s.storeTools(c.StoreTools), true
	case *snakepitv1.RegistryCommand_OfferTools:
		return s.offerTools(c.OfferTools), true
	case *snakepitv1.RegistryCommand_AddToken:
		return s.addToken(c.AddToken, at), true
	case *snakepitv1.RegistryCommand_DropToken:
		return s.dropToken(c.DropToken, at), true
	case *snakepitv1.RegistryCommand_SpendToken:
		return s.spendToken(c.SpendToken), true
	case *snakepitv1.RegistryCommand_SetPoolOverride:
		return s.setPoolOverride(c.SetPoolOverride), true
	case *snakepitv1.RegistryCommand_SetLeaseLength:
		return s.setLeaseLength(c.SetLeaseLength, at), true
	case *snakepitv1.RegistryCommand_RestoreSession:
		return s.restoreSession(c.RestoreSession, at.epoch), true
	case *snakepitv1.RegistryCommand_WriteRecord:
		return s.writeRecord(c.WriteRecord, at.epoch), true
	case *snakepitv1.RegistryCommand_WriteClaims:
		return Outcome{Claims: s.claims.Write(c.WriteClaims)}, true
	}
	return Outcome{}, false
}

func refused(err *errdefs.Error) Outcome { return Outcome{Err: err} }
