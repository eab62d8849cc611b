package deploying

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	askEvery = 100 * time.Millisecond
	// patience is how long the host, or its majority, may be away before the command stops following.
	patience = 30 * time.Second
)

// Follow shows a rollout's progress, and blocks until it has ended and the live nodes have settled. The
// rollout goes on if ctx ends. Follow fails unless the version has come into force, or had ended before.
func (c Client) Follow(ctx context.Context, begun *bundle.Version) (Result, error) {
	shown := map[string]string{}
	for {
		s, err := c.ask(ctx)
		if err != nil {
			return Result{}, c.leave(ctx, begun, err)
		}
		v := s.Version(begun.GetNumber())
		c.show(s, v, shown)
		if hasEnded(s, v) {
			return resultOf(s, v, begun)
		}
		sleep(ctx)
	}
}

// leave says what goes on without the command, and returns its error.
func (c Client) leave(ctx context.Context, begun *bundle.Version, cause error) error {
	what := fmt.Sprintf("the rollout of version %d goes on", begun.GetNumber())
	hint := "`snakepit deploy history` shows its outcome"
	if begun.GetAction() != "rollback" {
		hint += ", and `snakepit deploy --rollback` undoes it"
	}
	if begun.GetOutcome() == bundle.Cancelled {
		what = fmt.Sprintf("version %d is cancelled, and the nodes switch back", begun.GetNumber())
		hint = "`snakepit status` shows what each node runs"
	}
	if ctx.Err() != nil {
		c.sayf("%s; %s", what, hint)
		return ctx.Err()
	}
	e := errdefs.New(errdefs.OutcomeUnknown, "%s without this command: %s", what, errdefs.Of(cause).Message)
	e.Hint = hint
	return e
}

// ask reads the state, and waits for a host that restarts or has lost its majority.
func (c Client) ask(ctx context.Context) (bundle.Rollout, error) {
	for until := time.Now().Add(patience); ; sleep(ctx) {
		bounded, cancel := context.WithTimeout(ctx, patience/2)
		answer, err := c.ListDeploys(bounded, &snakepitv1.ListDeploysRequest{Consistent: true})
		cancel()
		if err == nil || ctx.Err() != nil || time.Now().After(until) {
			return bundle.Rollout{DeployState: answer.GetState()}, err
		}
	}
}

func sleep(ctx context.Context) {
	select {
	case <-time.After(askEvery):
	case <-ctx.Done():
	}
}

// hasEnded also waits for the nodes that return to the version in force, unless they can't.
func hasEnded(s bundle.Rollout, v *bundle.Version) bool {
	if v.GetOutcome() == bundle.Rolling {
		return false
	}
	isLatest := s.Newest() == v.GetNumber() || (s.GetCurrent() == v.GetNumber() && s.GetRollout() == 0)
	return !isLatest || !s.IsSettling()
}

// show prints the lines that differ from those in shown, which has the last line about each subject.
func (c Client) show(s bundle.Rollout, v *bundle.Version, shown map[string]string) {
	say := func(subject, line string) {
		if shown[subject] != line {
			shown[subject] = line
			c.sayf("%s", line)
		}
	}
	if v.GetOutcome() == bundle.Rolling {
		for _, pool := range s.InForce().GetPools() {
			if !slices.Contains(v.GetPools(), pool) {
				say("pool "+pool, "pool "+pool+" won't be deployed any more")
			}
		}
	}
	for _, text := range v.GetWarnings() {
		say(text, "warning: "+c.Config.nameIn(text))
	}
	for _, n := range s.GetNodes() {
		if text := progressOf(n, v); text != "" {
			say(n.GetId(), n.GetName()+": "+text)
		}
	}
}

func progressOf(n *bundle.Node, v *bundle.Version) string {
	isRolling := v.GetOutcome() == bundle.Rolling
	switch {
	case n.GetDown():
		return "is down, and catches up when it's back"
	case n.GetStep() != "":
		return n.GetStep()
	case !isRolling && n.GetError() != "":
		return "can't run the version in force: " + n.GetError()
	case !isRolling || n.GetRuns() == v.GetNumber():
		return "runs " + versionText(n.GetRuns())
	case n.GetPrepared() == v.GetNumber():
		return "is ready to switch"
	}
	return ""
}

func versionText(number uint64) string {
	if number == 0 {
		return "no deployed version"
	}
	return fmt.Sprintf("version %d", number)
}

func resultOf(s bundle.Rollout, v, begun *bundle.Version) (Result, error) {
	stays := versionText(s.GetCurrent()) + " stays"
	if s.GetCurrent() == 0 {
		stays = "the nodes keep their own pools"
	}
	switch v.GetOutcome() {
	case bundle.Done, begun.GetOutcome():
		return Result{Version: versionOf(s, v), Unchanged: begun.GetOutcome() == bundle.Done, Nodes: nodesOf(s)}, nil
	case bundle.Failed:
		return Result{}, errdefs.New(errdefs.StartFailed, "version %d has failed, and %s; %s", v.GetNumber(), stays, v.GetError())
	case bundle.Cancelled:
		return Result{}, errdefs.New(errdefs.Conflict, "a rollback has cancelled version %d, and %s", v.GetNumber(), stays)
	}
	return Result{}, errdefs.New(errdefs.OutcomeUnknown, "the history doesn't have version %d any more", begun.GetNumber())
}
