package fsm

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// OpenSession is the command that records a session for its owner, unless limit sessions
// are open already. The limit stands in the command, since nodes that are configured
// differently must decide alike.
func OpenSession(s driver.Session, by Owner, limit int) *snakepitv1.RegistryCommand {
	s.Owner = by
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_OpenSession{
		OpenSession: &snakepitv1.OpenSession{Session: sessionToWire(s), Limit: uint64(limit)}, //nolint:gosec // Config checks that it's positive
	}}
}

// ReopenSession is [OpenSession], also for an id whose session has expired. Rules before
// version 4 have no such command.
func ReopenSession(s driver.Session, by Owner, limit int) *snakepitv1.RegistryCommand {
	c := OpenSession(s, by, limit)
	c.GetOpenSession().Reopen = true
	return c
}

// RestoreSession is the command that records a session of a backup, with its state and
// without an owner, unless limit sessions are open. An open session of that id gets the state if
// replace is set; otherwise the command is refused with exists.
func RestoreSession(s *Session, limit int, replace bool) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_RestoreSession{
		RestoreSession: &snakepitv1.RestoreSession{Session: savedSession(s), Limit: uint64(limit), Replace: replace}, //nolint:gosec // Config checks that it's positive
	}}
}

// BindSession is the command that gives a session another home. It's refused unless the
// session has the epoch from.
func BindSession(id driver.SessionID, home driver.WorkerID, from uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_BindSession{
		BindSession: &snakepitv1.BindSession{Id: string(id), Home: string(home), FromEpoch: from},
	}}
}

// ForgetSession is the command that ends a session; expired says that its time to live had
// passed, which is remembered until the id is opened again. It's refused when the session has
// another epoch than from. A from of zero matches any epoch.
func ForgetSession(id driver.SessionID, expired bool, from uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_ForgetSession{
		ForgetSession: &snakepitv1.ForgetSession{Id: string(id), Expired: expired, FromEpoch: from},
	}}
}

// ClaimProcess is the command that records the process of a worker.
func ClaimProcess(p driver.ProcessRecord) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_ClaimProcess{
		ClaimProcess: &snakepitv1.ClaimProcess{Process: processToWire(p)},
	}}
}

// ReleaseProcess is the command that erases the record of a worker's process.
func ReleaseProcess(worker driver.WorkerID) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_ReleaseProcess{
		ReleaseProcess: &snakepitv1.ReleaseProcess{Worker: string(worker)},
	}}
}

// RaiseGeneration is the command that raises the generation of epochs, and never lowers it. A higher
// generation also says that the last writes may be lost, unless the caller sets LogIsWhole.
func RaiseGeneration(generation uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_RaiseGeneration{
		RaiseGeneration: &snakepitv1.RaiseGeneration{Generation: generation},
	}}
}

// RegisterNode is the command by which a leader records a start of a node, under a new
// incarnation.
func RegisterNode(m Member, term uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_RegisterNode{
		RegisterNode: &snakepitv1.RegisterNode{Node: MemberToWire(m), Term: term},
	}}
}

// SetNodeStatus is the command by which a leader changes the status of a node's
// incarnation.
func SetNodeStatus(id string, incarnation uint64, to Status, term uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SetNodeStatus{
		SetNodeStatus: &snakepitv1.SetNodeStatus{Id: id, Incarnation: incarnation, Status: statusToWire(to), Term: term},
	}}
}

// ForgetNode is the command that erases a node that is down or has left.
func ForgetNode(id string) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_ForgetNode{ForgetNode: &snakepitv1.ForgetNode{Id: id}}}
}

// SetFeatureLevel is the command by which a leader raises the version of the rules that all
// nodes know. It names the cluster too, where that has no id yet.
func SetFeatureLevel(level uint32, cluster string, term uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SetFeatureLevel{
		SetFeatureLevel: &snakepitv1.SetFeatureLevel{Level: level, Cluster: cluster, Term: term},
	}}
}

// Move is one session's part of [Rehome].
func Move(id driver.SessionID, from uint64, to Owner) *snakepitv1.MoveSession {
	return &snakepitv1.MoveSession{Id: string(id), FromEpoch: from, Node: to.Node, Incarnation: to.Incarnation}
}

// Rehome is the command by which a leader gives sessions without an owner to nodes, at most
// [MaxMoves] of them.
func Rehome(moves []*snakepitv1.MoveSession, term uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_Rehome{Rehome: &snakepitv1.Rehome{Moves: moves, Term: term}}}
}

// MoveSession is the command by which an owner gives its session away.
func MoveSession(id driver.SessionID, from uint64, to Owner) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_MoveSession{MoveSession: Move(id, from, to)}}
}

// SetState is the command that changes a session's state, for the owner under an epoch.
func SetState(id driver.SessionID, epoch uint64, changes []*snakepitv1.StateChange) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SetState{
		SetState: &snakepitv1.SetState{Id: string(id), Epoch: epoch, Changes: changes},
	}}
}

// PauseNode is the command by which a node says that it ends and starts again within a time. A time
// of zero says that the node goes on after all. It's a command of its own because a program of
// older rules would ignore a new status in SetNodeStatus, and differ in silence. The next
// registration ends the pause.
func PauseNode(by Owner, within time.Duration) *snakepitv1.RegistryCommand {
	c := &snakepitv1.PauseNode{Id: by.Node, Incarnation: by.Incarnation}
	if within != 0 {
		c.Within = durationpb.New(within)
	}
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_PauseNode{PauseNode: c}}
}

// SetRehomeAfter is the command by which a leader records how long a node's sessions wait
// for it.
func SetRehomeAfter(of Owner, after time.Duration, term uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SetRehomeAfter{
		SetRehomeAfter: &snakepitv1.SetRehomeAfter{Id: of.Node, Incarnation: of.Incarnation, After: durationpb.New(after), Term: term},
	}}
}

// SetLeaseLength is the command by which a leader records how long a node's leases may be.
func SetLeaseLength(of Owner, length time.Duration, term uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SetLeaseLength{
		SetLeaseLength: &snakepitv1.SetLeaseLength{Id: of.Node, Incarnation: of.Incarnation, Length: durationpb.New(length), Term: term},
	}}
}

// StoreTools is the command by which a node stores one set of tools: see [ToolSets].
func StoreTools(by Owner, content []byte) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_StoreTools{
		StoreTools: &snakepitv1.StoreTools{Id: by.Node, Incarnation: by.Incarnation, Content: content},
	}}
}

// OfferTools is the command by which a node offers sets that are stored.
func OfferTools(by Owner, sets []Sum) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_OfferTools{
		OfferTools: &snakepitv1.OfferTools{Id: by.Node, Incarnation: by.Incarnation, Sets: sumsToWire(sets)},
	}}
}

// AddToken is the command that records a token by the SHA-256 of its secret.
func AddToken(hash Sum, uses uint32, label string) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_AddToken{
		AddToken: &snakepitv1.AddToken{Hash: hash[:], Uses: uses, Label: label},
	}}
}

// DropToken is the command that erases a token if it was added at the epoch added. An epoch of zero
// matches any token with that hash. The term is the leader's, or zero for an operator's command.
func DropToken(hash Sum, added, term uint64) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_DropToken{
		DropToken: &snakepitv1.DropToken{Hash: hash[:], Added: added, Term: term},
	}}
}

// SpendToken is the command that uses a token for a node.
func SpendToken(hash Sum, node string) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SpendToken{
		SpendToken: &snakepitv1.SpendToken{Hash: hash[:], Node: node},
	}}
}

// ChangePoolOverride is the command that sets the knobs of a pool if its present knobs equal former.
func ChangePoolOverride(pool string, former, knobs map[string]string) *snakepitv1.RegistryCommand {
	cmd := SetPoolOverride(pool, knobs)
	cmd.GetSetPoolOverride().Former, cmd.GetSetPoolOverride().Compare = former, true
	return cmd
}

// SetPoolOverride is the command that sets the knobs of a pool.
func SetPoolOverride(pool string, knobs map[string]string) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SetPoolOverride{
		SetPoolOverride: &snakepitv1.SetPoolOverride{Pool: pool, Knobs: knobs},
	}}
}
