package deploying

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/output"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Version is a line of the history.
type Version struct {
	Number   uint64    `json:"version" doc:"the version's number, counted from 1"`
	Action   string    `json:"action" doc:"deploy, rollback or remove"`
	Bundle   string    `json:"bundle" doc:"SHA-256 of the bundle; empty: no pool is deployed"`
	Pools    []string  `json:"pools" doc:"the deployed pools"`
	By       string    `json:"by" doc:"the name of the token or certificate that asked for it, or (local)"`
	At       time.Time `json:"at" doc:"when its rollout began"`
	Outcome  string    `json:"outcome" doc:"rolling, done, failed or cancelled"`
	Current  bool      `json:"current" doc:"it's the version in force"`
	Error    string    `json:"error,omitempty" doc:"why it has failed"`
	Warnings []string  `json:"warnings" doc:"what is odd about its configuration or its environments"`
}

// Node is the version that one node runs.
type Node struct {
	ID      string `json:"id" doc:"the node's id"`
	Name    string `json:"name" doc:"the node's name"`
	Version uint64 `json:"version" doc:"the version that it runs; 0: none"`
	Down    bool   `json:"down" doc:"the node is down, and catches up when it's back"`
	Step    string `json:"step,omitempty" doc:"what it's doing for a rollout"`
	Error   string `json:"error,omitempty" doc:"why it can't run the version in force"`
}

// Result is the end of a rollout.
type Result struct {
	Version

	Unchanged bool   `json:"unchanged" doc:"all nodes ran this bundle already"`
	Nodes     []Node `json:"nodes" doc:"what each node runs now"`
}

// Summary is what `status` shows of deploys.
type Summary struct {
	Version uint64   `json:"version" doc:"the version in force; 0: none"`
	Bundle  string   `json:"bundle" doc:"SHA-256 of its bundle; empty: no pool is deployed"`
	Pools   []string `json:"pools" doc:"the deployed pools"`
	Rollout uint64   `json:"rollout" doc:"the version that is being rolled out; 0: none"`
	Nodes   []Node   `json:"nodes" doc:"what each node runs"`
}

// History lists the versions, the oldest first.
func History(state *snakepitv1.DeployState) []Version {
	all := []Version{}
	for _, v := range state.GetVersions() {
		all = append(all, versionOf(bundle.Rollout{DeployState: state}, v))
	}
	return all
}

// SummaryOf returns nil if nothing was ever deployed.
func SummaryOf(state *snakepitv1.DeployState) *Summary {
	if state == nil {
		return nil
	}
	s := bundle.Rollout{DeployState: state}
	v := s.InForce()
	return &Summary{Version: v.GetNumber(), Bundle: v.GetBundle(), Pools: output.Filled(v.GetPools()), Rollout: s.GetRollout(), Nodes: nodesOf(s)}
}

func versionOf(s bundle.Rollout, v *bundle.Version) Version {
	return Version{
		Number: v.GetNumber(), Action: v.GetAction(), Bundle: v.GetBundle(), Pools: output.Filled(v.GetPools()), By: v.GetBy(), At: v.GetAt().AsTime(),
		Outcome: v.GetOutcome(), Current: v.GetNumber() == s.GetCurrent(), Error: v.GetError(), Warnings: output.Filled(v.GetWarnings()),
	}
}

func nodesOf(s bundle.Rollout) []Node {
	all := []Node{}
	for _, n := range s.GetNodes() {
		all = append(all, Node{ID: n.GetId(), Name: n.GetName(), Version: n.GetRuns(), Down: n.GetDown(), Step: n.GetStep(), Error: n.GetError()})
	}
	slices.SortStableFunc(all, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// String is the last line of the command.
func (r Result) String() string {
	word := map[string]string{"rollback": "rolled back", "remove": "removed"}[r.Action]
	switch {
	case r.Outcome == bundle.Cancelled:
		return fmt.Sprintf("cancelled version=%d", r.Number)
	case r.Unchanged:
		word = "unchanged"
	}
	running := len(slices.DeleteFunc(slices.Clone(r.Nodes), func(n Node) bool { return n.Version != r.Number }))
	return output.Clean(fmt.Sprintf("%s version=%d bundle=%s pools=%s nodes=%d/%d",
		cmp.Or(word, "deployed"), r.Number, cmp.Or(bundle.Short(r.Bundle), "-"), cmp.Or(strings.Join(r.Pools, ","), "-"), running, len(r.Nodes)))
}

// Rows are the lines of a status, each with its label. A nil Summary has none.
func (s *Summary) Rows() [][]string {
	if s == nil {
		return nil
	}
	text := versionText(s.Version)
	switch {
	case s.Bundle != "":
		text += ", bundle " + bundle.Short(s.Bundle) + ", pools: " + strings.Join(s.Pools, ", ")
	case s.Version != 0:
		text += ", no pools"
	}
	if s.Rollout != 0 {
		text += "; " + versionText(s.Rollout) + " is being rolled out"
	}
	rows := [][]string{{"deployed", text}}
	for _, n := range s.Nodes {
		text := versionText(n.Version)
		switch {
		case n.Down:
			text += " (down)"
		case n.Step != "":
			text += " (" + n.Step + ")"
		}
		rows = append(rows, []string{"  on " + n.Name, text})
	}
	return rows
}

// PrintHistory writes a table of versions, and why some have failed.
func PrintHistory(w io.Writer, all []Version) error {
	if len(all) == 0 {
		_, err := fmt.Fprintln(w, "nothing was deployed yet")
		return err
	}
	rows := [][]string{{"VERSION", "BEGAN", "BY", "ACTION", "BUNDLE", "POOLS", "OUTCOME"}}
	for _, v := range all {
		outcome := v.Outcome
		if v.Current {
			outcome = "current"
		}
		why, _, _ := strings.Cut(v.Error, "\n")
		rows = append(rows, []string{
			strconv.FormatUint(v.Number, 10), v.At.Local().Format(time.DateTime), v.By, v.Action,
			bundle.Short(v.Bundle), strings.Join(v.Pools, ","), strings.TrimSpace(outcome + " " + why),
		})
	}
	return output.Table(w, rows)
}
