package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"

	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// forwardWait bounds one attempt to have a leader apply an entry. After that time the same entry is
// sent again, and applied once.
const forwardWait = time.Second

// applyOrForward has an entry applied, here or by the leader. The whole entry is forwarded,
// with its origin and numbers: so its commands are run once, however many leaders it
// reaches.
func (m *membership) applyOrForward(data []byte) ([]fsm.Outcome, uint64, error) {
	if m.n.raft.State() == raft.Leader {
		return m.n.applyHere(data)
	}
	ctx, cancel := context.WithTimeout(context.Background(), m.n.timing.scale(forwardWait))
	defer cancel()
	var response *snakepitv1.ProposeResponse
	err := m.askLeader(ctx, func(ctx context.Context, c snakepitv1.NodeClient) (err error) {
		response, err = c.Propose(ctx, &snakepitv1.ProposeRequest{Entry: data})
		return err
	})
	if err != nil {
		return nil, 0, forwardError(err)
	}
	m.n.noteCommit(response.GetIndex(), response.GetTerm())
	outcomes := make([]fsm.Outcome, 0, len(response.GetOutcomes()))
	for _, o := range response.GetOutcomes() {
		outcomes = append(outcomes, fsm.OutcomeFromWire(o))
	}
	return outcomes, response.GetIndex(), nil
}

// forwardError turns the error of a forwarded entry into one of Raft's own errors, so that the
// proposer sends the entry again. A final error stays as it is.
func forwardError(err error) error {
	if errdefs.ReasonOf(err) == errdefs.NotLeader {
		return raft.ErrNotLeader
	}
	if isFinal(err) {
		return err
	}
	return raft.ErrLeadershipLost
}

// checkEntry refuses an entry at which every node would stop.
func (n *Node) checkEntry(data []byte) error {
	if len(data) > fsm.MaxEntry {
		return errdefs.New(errdefs.PayloadTooLarge, "an entry of %d bytes", len(data))
	}
	e, err := fsm.DecodeEntry(data)
	if err != nil {
		return err
	}
	for _, c := range e.GetCommands() {
		if err := firstOf(n.checkRules(c), n.checkRoom(c)); err != nil {
			return err
		}
	}
	return nil
}

// checkRules refuses a command that some node may not know. SetFeatureLevel passes, since it raises
// the level of rules that all nodes know.
func (n *Node) checkRules(c *snakepitv1.RegistryCommand) error {
	if _, raises := c.GetCommand().(*snakepitv1.RegistryCommand_SetFeatureLevel); raises {
		return nil
	}
	level, _ := n.machine.Level()
	if level >= replicated.LatestRules {
		return nil
	}
	if needed := fsm.RulesFor(c); needed > level {
		e := errdefs.New(errdefs.VersionMismatch, "not all nodes know version %d of the registry's rules", needed)
		e.Hint = "start the last node with the newer program, or remove that node; `snakepit cluster status` shows each node's version"
		return e
	}
	return nil
}

func isOneOf(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}
