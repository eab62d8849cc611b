package fsm

import (
	"bytes"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// TestTimesAnHourOffChangeNothing has the same entries stamped by clocks an hour apart.
func TestTimesAnHourOffChangeNothing(t *testing.T) {
	t.Parallel()
	var all [][]byte
	for _, off := range []time.Duration{0, time.Hour, -time.Hour} {
		b := newBench()
		at := timeOf(1_000_000, 0).Add(off)
		for i, id := range []string{"a", "b", "a", "c"} {
			b.index++
			s := driver.Session{ID: driver.SessionID(id), Pool: "ml", TTL: time.Minute, OpenedAt: at}
			data := b.entry(t, openSession(s, 10))
			b.Apply(&raft.Log{Index: b.index, Data: data, AppendedAt: at.Add(time.Duration(i) * off)})
		}
		for id, row := range b.state.sessions {
			shown := *row
			shown.OpenedAt = time.Time{} // for people
			b.state.sessions[id] = &shown
		}
		b.state.origins = origins{} // they have what the callers were told, these times included
		all = append(all, b.written(t))
	}
	if !bytes.Equal(all[0], all[1]) || !bytes.Equal(all[0], all[2]) {
		t.Error("the registries differ")
	}
}
