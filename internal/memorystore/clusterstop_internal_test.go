package memorystore

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

func TestOnlyVotersCountForTheMajority(t *testing.T) {
	t.Parallel()
	up, down, stopping := Member{State: Up, IsVoter: true}, Member{State: Down, IsVoter: true}, Member{State: Stopping, IsVoter: true}
	pausing, spare, deadSpare := Member{State: Stopping, IsPausing: true, IsVoter: true}, Member{State: Up}, Member{State: Down}
	for i, c := range []struct {
		members []Member
		lacks   bool
	}{
		{[]Member{stopping}, false},
		{[]Member{up, deadSpare}, false},
		{[]Member{stopping, spare}, true},
		{[]Member{up, up, stopping}, false},
		{[]Member{up, pausing, down}, false},
		{[]Member{up, stopping, down}, true},
		{[]Member{up, up, down, deadSpare}, false},
		{[]Member{up, up, down, down, stopping, spare, spare}, true},
	} {
		if got := lacksMajority(c.members, "other"); got != c.lacks {
			t.Errorf("case %d: %t", i, got)
		}
	}
}

func TestLastVoterWaitsWhileAnotherNodeSaves(t *testing.T) {
	t.Parallel()
	const hookTime = 5 * time.Second
	steady := func(time.Duration) int { return 1 }
	falling := func(since time.Duration) int { return 60 - int(since/time.Second) }
	for name, c := range map[string]struct {
		state          State
		sessions       func(since time.Duration) int
		workers, limit time.Duration // how long the other node has workers, and this node has time
		want           time.Duration
	}{
		"it stops too":     {Stopping, steady, time.Minute, time.Hour, time.Minute},
		"it has stopped":   {Stopping, steady, 0, time.Hour, 0},
		"it makes headway": {Up, falling, time.Hour, time.Hour, time.Minute},
		"it makes none":    {Up, steady, time.Hour, time.Hour, lastCheckpointsWait + hookTime},
		"the time ends":    {Stopping, steady, time.Hour, time.Minute, time.Minute + lastCheckpointsWait},
		"there is no time": {Stopping, falling, time.Hour, 0, lastCheckpointsWait},
	} {
		synctest.Test(t, func(t *testing.T) {
			var wait lastWait
			var since time.Duration
			for ; ; since += time.Second {
				b := checkpoint.Backlog{
					Hooks: map[string]int{"other": c.sessions(since)}, HasWorkers: map[string]bool{"other": since < c.workers},
					HookTime: hookTime, TimeLeft: max(c.limit-since, 0),
				}
				wait.note(b, countUnsaved(b, []Member{{ID: "other", State: c.state}}, "self", nil))
				if wait.isOver() {
					break
				}
				time.Sleep(time.Second)
			}
			if since != c.want {
				t.Errorf("%s: waited for %s, want %s", name, since, c.want)
			}
		})
	}
}
