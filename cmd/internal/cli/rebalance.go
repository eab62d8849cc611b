package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (p *program) clusterRebalanceCommand() *cobra.Command {
	o := rebalanceOptions{timeout: moveTimeout}
	cmd := p.command(&cobra.Command{
		Use:   "rebalance [--pool P] [--dry-run] [--timeout D]",
		Short: "Spread sessions evenly over the nodes",
		Long: `Move sessions until, in each pool, the nodes' numbers of sessions differ by at most one. This is
useful after a restart, which leaves a node without sessions. A session takes along its state and
what the adapter saves in on_session_save. No call fails: running calls finish first, and new calls
wait and then run on the new node.

A node takes part if it's up, isn't draining, and has the pool. The command moves no more sessions
than needed, 16 at a time. A session stays where it is if its calls take longer than --timeout, or
if it can't move for another reason. The exit code is then 1. Sessions with availability local are
counted, but never moved. After Ctrl-C no further move begins.`,
		Example: `  snakepit cluster rebalance --dry-run
  snakepit cluster rebalance
  snakepit cluster rebalance --pool ml --timeout 2m`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.withNode(ctx, func(ctx context.Context, h backend.Node) error { return p.rebalance(ctx, h, o) })
	})
	cmd.Flags().StringVar(&o.pool, "pool", "", "only the sessions of pool `P`")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "only print what would move")
	cmd.Flags().Var(&seconds{&o.timeout}, "timeout", "wait at most `D` for a session's running calls to end (default 30s)")
	complete(cmd, "pool", p.completePool)
	complete(cmd, "timeout", cobra.NoFileCompletions)
	return cmd
}

type rebalanceOptions struct {
	pool    string
	dryRun  bool
	timeout time.Duration
}

// rebalanceResult is the outcome of a rebalancing, as `cluster rebalance` shows it.
type rebalanceResult struct {
	Pool    string           `json:"pool" doc:"the pool that --pool named; empty: all"`
	DryRun  bool             `json:"dry_run" doc:"nothing was moved"`
	Planned int              `json:"planned" doc:"moves that were planned"`
	Moved   int              `json:"moved" doc:"sessions that moved"`
	Stayed  int              `json:"stayed" doc:"sessions that stayed although their node has more than its share"`
	Ended   int              `json:"ended" doc:"sessions that ended meanwhile"`
	Moves   []sessionMove    `json:"moves" doc:"one entry for each session"`
	Kept    []excessSessions `json:"kept" doc:"sessions that can't move although their node has more than its share"`
	LeftOut []excludedNode   `json:"left_out" doc:"nodes that take no part"`

	cluster *members.Cluster
	planned bool // the host has sent its plan
}

type sessionMove struct {
	Session string `json:"session" doc:"the session's id"`
	Pool    string `json:"pool" doc:"its pool"`
	From    string `json:"from" doc:"node that had it"`
	To      string `json:"to" doc:"node that gets it"`
	State   string `json:"state" doc:"moved, would_move, stayed or ended"`
	Reason  string `json:"reason,omitempty" doc:"why it stayed"`
	Message string `json:"message,omitempty" doc:"that reason as a sentence"`
}

type excessSessions struct {
	Pool     string `json:"pool" doc:"the pool"`
	Node     string `json:"node" doc:"the node"`
	Sessions int    `json:"sessions" doc:"how many"`
	Why      string `json:"why" doc:"never leave (opened with availability local) or no room (on any other node)"`
}

type excludedNode struct {
	Node string `json:"node" doc:"the node"`
	Why  string `json:"why" doc:"why it takes no part"`
}

func (p *program) rebalance(ctx context.Context, h backend.Node, o rebalanceOptions) error {
	c, err := h.Cluster(ctx)
	if err != nil {
		return err
	}
	r := &rebalanceResult{Pool: o.pool, DryRun: o.dryRun, Moves: []sessionMove{}, Kept: []excessSessions{}, LeftOut: []excludedNode{}, cluster: &c}
	view := output.NewProgressBar(p.stderr)
	if p.json() || o.dryRun {
		view = output.NewProgressBar(io.Discard)
	}
	request := &snakepitv1.ClusterRebalanceRequest{Pool: o.pool, DryRun: o.dryRun, WaitUs: uint64(o.timeout.Microseconds())} //nolint:gosec // it's above 0
	err = h.Rebalance(ctx, request, func(w *snakepitv1.ClusterRebalanceResponse) {
		r.add(w)
		if w.GetShift() != nil {
			view.Show(snakepit.Progress{Done: float64(len(r.Moves)), Total: float64(r.Planned), Message: "moving sessions"})
		}
	})
	view.End()
	r.countMoves()
	if err != nil {
		err = asCancelled(ctx, unmoved(err, &c))
	}
	if r.planned {
		if printErr := p.printRebalanced(r); printErr != nil {
			return printErr
		}
	}
	if err == nil {
		err = r.failure()
	}
	return err
}

// add takes the next message of the host.
func (r *rebalanceResult) add(w *snakepitv1.ClusterRebalanceResponse) {
	if plan := w.GetPlan(); plan != nil {
		r.planned = true
		r.Planned = int(plan.GetMoves()) //nolint:gosec // no host has so many
		for _, k := range plan.GetKept() {
			why := "never leave"
			if k.GetNoRoom() {
				why = "no room"
			}
			r.Kept = append(r.Kept, excessSessions{k.GetPool(), nodeName(r.cluster, k.GetNode()), int(k.GetSessions()), why}) //nolint:gosec // as above
		}
		for _, n := range plan.GetLeftOut() {
			r.LeftOut = append(r.LeftOut, excludedNode{nodeName(r.cluster, n.GetNode()), n.GetWhy()})
		}
	}
	if s := w.GetShift(); s != nil {
		r.Moves = append(r.Moves, r.moveOf(s))
	}
}

func (r *rebalanceResult) moveOf(s *snakepitv1.ClusterShift) sessionMove {
	one := sessionMove{Session: s.GetSession(), Pool: s.GetPool(), From: nodeName(r.cluster, s.GetFrom()), To: nodeName(r.cluster, s.GetTo()), State: "moved"}
	if r.DryRun {
		one.State = "would_move"
	}
	if s.GetError() == nil {
		return one
	}
	e := errdefs.Of(unmoved(errdefs.FromProto(s.GetError()), r.cluster))
	one.State = "stayed"
	one.Reason = string(e.Reason)
	one.Message = e.Message
	if e.Reason == errdefs.SessionNotFound || e.Reason == errdefs.SessionExpired {
		one.State = "ended"
	}
	return one
}

// countMoves sums up the moves. Planned moves without a result count as stayed.
func (r *rebalanceResult) countMoves() {
	for _, m := range r.Moves {
		switch m.State {
		case "moved":
			r.Moved++
		case "ended":
			r.Ended++
		case "stayed":
			r.Stayed++
		}
	}
	r.Stayed += r.unfinished()
	for _, k := range r.Kept {
		r.Stayed += k.Sessions
	}
}

func (r *rebalanceResult) unfinished() int { return max(r.Planned-len(r.Moves), 0) }

// failure returns an error if a move has failed. The error is for the exit code, since the summary has
// already given the reasons.
func (r *rebalanceResult) failure() error {
	failed := filter(r.Moves, func(m sessionMove) bool { return m.State == "stayed" })
	if len(failed) == 0 {
		return nil
	}
	e := errdefs.New(errdefs.Reason(failed[0].Reason), "%d of %d sessions weren't moved", len(failed), r.Planned)
	e.Hint = "they stay on their nodes; run the command again to retry"
	return answeredError{e}
}

func (p *program) printRebalanced(r *rebalanceResult) error {
	if p.json() {
		return output.JSON(p.stdout, r)
	}
	for _, n := range r.LeftOut {
		if _, err := fmt.Fprintf(p.stderr, "%s takes no part: it %s\n", output.Cell(n.Node), output.Cell(n.Why)); err != nil {
			return err
		}
	}
	if r.DryRun && len(r.Moves) > 0 {
		rows := [][]string{{"SESSION", "POOL", "FROM", "TO"}}
		for _, m := range r.Moves {
			rows = append(rows, []string{m.Session, m.Pool, m.From, m.To})
		}
		if err := output.Table(p.stdout, rows); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintln(p.stdout, r.summary())
	return err
}

// summary returns a line like "12 sessions moved, 3 stayed: 2 never leave n1; 1 deadline (session a:
// …)".
func (r *rebalanceResult) summary() string {
	did, moved, stayed := "moved", r.Moved, "stayed"
	if r.DryRun {
		did, moved, stayed = "would move", len(r.Moves), "would stay"
	}
	text := fmt.Sprintf("%d sessions %s", moved, did)
	if moved == 1 {
		text = "1 session " + did
	}
	switch {
	case r.Stayed > 0:
		text += fmt.Sprintf(", %d %s: %s", r.Stayed, stayed, strings.Join(r.reasons(), "; "))
	case moved+r.Ended == 0:
		text += ": they are even already"
	}
	if r.Ended > 0 {
		text += fmt.Sprintf("; %d ended meanwhile", r.Ended)
	}
	return text
}

// reasons says why sessions stayed. Sessions with the same reason share an entry.
func (r *rebalanceResult) reasons() (all []string) {
	for _, k := range r.Kept {
		if k.Why == "no room" {
			all = append(all, fmt.Sprintf("no other node has room for %d of %s in pool %s", k.Sessions, output.Cell(k.Node), output.Cell(k.Pool)))
		} else {
			all = append(all, fmt.Sprintf("%d never leave %s in pool %s", k.Sessions, output.Cell(k.Node), output.Cell(k.Pool)))
		}
	}
	by := map[string][]sessionMove{}
	for _, m := range r.Moves {
		if m.State == "stayed" {
			by[m.Reason] = append(by[m.Reason], m)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(by)) {
		first := by[reason][0]
		all = append(all, fmt.Sprintf("%d %s (session %s on %s: %s)", len(by[reason]), output.Cell(reason), output.Cell(first.Session), output.Cell(first.From), output.Cell(first.Message)))
	}
	if n := r.unfinished(); n > 0 {
		all = append(all, fmt.Sprintf("%d weren't begun, or not waited for", n))
	}
	return all
}
