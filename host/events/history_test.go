package events_test

import (
	"iter"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/host/events"
)

func TestASlowReaderLearnsWhatItMissedAndKeepsTheRareEvents(t *testing.T) {
	t.Parallel()
	var h events.History
	end := make(chan struct{})
	h.Add(events.Event{Kind: events.WorkerReady})
	next, stop := iter.Pull(h.Read(t.Context(), end))
	defer stop()
	if e, _ := next(); e.Kind != events.WorkerReady {
		t.Fatal(e)
	}
	h.Add(events.Event{Kind: events.WorkerDied})
	for range 5 * events.Kept {
		h.Add(events.Event{Kind: events.Adapter})
	}
	h.Add(events.Event{Kind: events.WorkerEnded})
	close(end)
	var rest []events.Event
	for e, ok := next(); ok; e, ok = next() {
		rest = append(rest, e)
	}
	if len(rest) != events.Kept+3 || rest[0].Fields["count"] != "4000" || rest[1].Kind != events.WorkerDied || rest[len(rest)-1].Kind != events.WorkerEnded {
		t.Errorf("%d events, first %v", len(rest), rest[:2])
	}
}

func TestTheCatalogueHasEveryKindOfPoolsAndNodes(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"../../internal/poolstatus/event.go", "../../internal/members/event.go"} {
		source, err := os.ReadFile(file)
		kinds := regexp.MustCompile(`\tEvent\w+ .*= "(\w+)"`).FindAllSubmatch(source, -1)
		if len(kinds) == 0 {
			t.Fatal(file, err)
		}
		for _, kind := range kinds {
			if !slices.ContainsFunc(events.Catalogue(), func(e events.Entry) bool { return string(e.Kind) == string(kind[1]) }) {
				t.Errorf("%s is missing", kind[1])
			}
		}
	}
}
