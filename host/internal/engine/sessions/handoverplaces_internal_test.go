package sessions

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
)

func TestHandOverSendsSessionsToTheirCheckpointsWithinTheReservedRoom(t *testing.T) {
	t.Parallel()
	registry := registry.NewLocal(0)
	for id, holder := range map[driver.SessionID]string{"on n2": "n2", "on n3": "n3", "on n3 too": "n3"} {
		s, err := registry.OpenSession(t.Context(), driver.Session{ID: id})
		if err != nil {
			t.Fatal(err)
		}
		record := checkpoint.Record{Number: 1, Manifest: checkpoint.Hash{1}, Nodes: []string{"n1", holder}}
		if err := registry.Memories().SetMemory(t.Context(), id, s.Epoch, checkpoint.Hash{}, record); err != nil {
			t.Fatal(err)
		}
	}
	n2, n3, n4 := driver.Owner{Node: "n2"}, driver.Owner{Node: "n3"}, driver.Owner{Node: "n4"}
	places := []driver.Owner{n3, n2, n4, n4}
	preferCheckpointHolders(registry.Memories(), []driver.SessionID{"ended", "on n3", "on n3 too", "on n2", "without a place"}, places)
	if want := []driver.Owner{n4, n3, n4, n2}; !slices.Equal(places, want) {
		t.Errorf("the places are %v, want %v", places, want)
	}
}
