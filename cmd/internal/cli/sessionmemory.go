package cli

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

// memoryColumns are the further columns of the list of sessions, when any session has memory or trouble.
func memoryColumns() []string { return []string{"MEMORY", "SIZE", "CHECKPOINT", "COPIES", "TROUBLE"} }

// memoryCells are a session's cells in memoryColumns.
func memoryCells(s backend.SessionStatus, now time.Time) []string {
	m := s.Memory
	if m == nil {
		return []string{"", "", "", "", troubleText(s)}
	}
	if m.CheckpointAt.IsZero() {
		return []string{sleepText(m), "", "none yet", "", troubleText(s)}
	}
	return []string{sleepText(m), output.Bytes(m.Size), output.Ago(m.CheckpointAt, now), strconv.Itoa(len(m.Nodes)), troubleText(s)}
}

// memoryRows are the further lines of `sessions show` for a session that has memory.
func memoryRows(m *backend.SessionMemory, now time.Time) [][]string {
	if m == nil {
		return nil
	}
	rows := [][]string{{"memory", sleepText(m)}}
	if m.CheckpointAt.IsZero() {
		rows = append(rows, []string{"checkpoint", "none yet"})
	} else {
		rows = append(rows,
			[]string{"checkpoint", output.Bytes(m.Size) + ", " + output.Ago(m.CheckpointAt, now)},
			[]string{"copies", fmt.Sprintf("%d, on %s", len(m.Nodes), strings.Join(m.Nodes, ", "))})
	}
	return rows
}

func sleepText(m *backend.SessionMemory) string {
	if m.Asleep {
		return "asleep"
	}
	return "awake"
}

// troubleText says what a session has lost, or its checkpoint lacks; empty: nothing.
func troubleText(s backend.SessionStatus) string {
	var all []string
	if s.HookDataLost {
		all = append(all, "its hooks' data is lost (see sessions accept-loss)")
	}
	if s.Memory != nil {
		all = append(all, memoryTroubles(s.Memory)...)
	}
	return strings.Join(all, "; ")
}

func memoryTroubles(m *backend.SessionMemory) (all []string) {
	if m.Unloadable {
		all = append(all, "the checkpoint can't be loaded")
	}
	if m.CheckpointsFail {
		all = append(all, "checkpoints fail")
	}
	lost := output.Count(int(m.LostCalls), "call", "s") + " lost" //nolint:gosec // a count of calls
	switch {
	case m.LostCalls > 0 && m.MayHaveLostMore:
		all = append(all, "at least "+lost)
	case m.LostCalls > 0:
		all = append(all, lost)
	case m.MayHaveLostMore:
		all = append(all, "calls may be lost")
	}
	if len(m.Nodes) == 0 && !m.CheckpointAt.IsZero() {
		all = append(all, "no node that is up has the checkpoint")
	}
	if m.UnpicklableKeys > 0 {
		all = append(all, output.Count(m.UnpicklableKeys, "key", "s")+" can't be pickled")
	}
	return all
}
