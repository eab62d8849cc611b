package erasure

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

const (
	// erasuresTable has the open erasures under random keys. A value is a JSON list of sessions, and empty once it has lost them.
	erasuresTable = "erasures"
	// reportsTable has a report for each node, by its id.
	reportsTable = "erasure-reports"
	// sessionsPerRecord keeps a record within its limit, even if JSON escapes each byte of the longest ids.
	sessionsPerRecord = 40
	// maxError bounds the text in a report.
	maxError = 2 << 10
)

// report says how far a node has come, by the versions of erasures.
type report struct {
	Done  uint64 `json:"done"`
	Tried uint64 `json:"tried,omitempty"` // of the round that has failed
	Error string `json:"error,omitempty"`
}

// member is a node that hasn't left, with its report.
type member struct {
	report

	id, name string
	isLive   bool
}

// members always has this node, and as a live one. The registry of a single host has no row for it.
func (e *Eraser) members() (all []member) {
	self, rows := e.cfg.Registry.ID(), e.cfg.Registry.Members()
	for _, m := range rows {
		if m.Status != fsm.StatusLeft || m.ID == self {
			isLive := m.Status == fsm.StatusUp || m.Status == fsm.StatusDraining || m.ID == self
			all = append(all, member{report: e.reportOf(m.ID), id: m.ID, name: m.Name, isLive: isLive})
		}
	}
	if !slices.ContainsFunc(all, func(m member) bool { return m.id == self }) {
		all = append(all, member{report: e.reportOf(self), id: self, name: e.cfg.Node, isLive: true})
	}
	return all
}

func (e *Eraser) reportOf(node string) (r report) {
	record, _ := e.cfg.Registry.Records().Get(reportsTable, node)
	_ = json.Unmarshal(record.Value, &r) // A node without a report has done nothing.
	return r
}

func latestOf(erasures []replicated.Record) (version uint64) {
	for _, r := range erasures {
		version = max(version, r.Version)
	}
	return version
}

// sessionsAfter lists the sessions of the erasures that are newer than a version.
func sessionsAfter(erasures []replicated.Record, version uint64) (all []string) {
	for _, r := range erasures {
		var sessions []string
		if r.Version > version && json.Unmarshal(r.Value, &sessions) == nil {
			all = append(all, sessions...)
		}
	}
	return all
}

func oneLine(err error) string {
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	return strings.ToValidUTF8(text[:min(len(text), maxError)], "")
}

func list(names []string) string { return strings.Join(names, ", ") }
