package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
)

func TestSessionsWithMemoryShowItsCheckpointAndWhatThatLacks(t *testing.T) {
	t.Parallel()
	now := time.Now()
	taken, nodes := now.Add(-5*time.Second), []string{"n1", "n2"}
	list := []backend.SessionStatus{
		{ID: "plain"},
		{ID: "new", Memory: &backend.SessionMemory{}},
		{ID: "whole", Memory: &backend.SessionMemory{Size: 3 << 20, CheckpointAt: taken, Nodes: nodes, Asleep: true}},
		{ID: "unsure", Memory: &backend.SessionMemory{Asleep: true, MayHaveLostMore: true}},
		{ID: "hurt", Memory: &backend.SessionMemory{Size: 2048, CheckpointAt: taken, Nodes: nodes, LostCalls: 2, MayHaveLostMore: true, UnpicklableKeys: 1}},
	}
	var text strings.Builder
	if err := printSessions(&text, list, now); err != nil {
		t.Fatal(err)
	}
	var got []string
	for line := range strings.Lines(text.String()) {
		got = append(got, strings.Join(strings.Fields(line), " "))
	}
	want := []string{
		"ID POOL NODE WORKER EPOCH OPENED EXPIRES MEMORY SIZE CHECKPOINT COPIES TROUBLE",
		"plain - - - 0 - never - - - - -",
		"new - - - 0 - never awake - none yet - -",
		"whole - - - 0 - never asleep 3.0 MiB 5s ago 2 -",
		"unsure - - - 0 - never asleep - none yet - calls may be lost",
		"hurt - - - 0 - never awake 2 KiB 5s ago 2 at least 2 calls lost; 1 key can't be pickled",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
