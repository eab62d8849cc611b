package durability_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

func TestIdleSessionIsLookedAtOnlyForItsRecord(t *testing.T) {
	inBubble(t, checkpoint.Settings{}, func(r *rig) {
		r.mustCall()
		<-time.After(time.Minute)
		r.session.uses.Store(0)
		<-time.After(100 * time.Second)
		const looks, usesPerLook = 10, 2
		if got := r.session.uses.Load(); got > looks*usesPerLook || !r.IsAwake("s") {
			r.Errorf("the use of the session was read %d times; awake: %t", got, r.IsAwake("s"))
		}
	})
}

func TestEventsDoNotWaitForTheNextLookAtAnIdleSession(t *testing.T) {
	t.Parallel()
	events := map[string]func(*rig){
		"the worker dies":   func(r *rig) { r.launcher.Live()[0].Crash() },
		"the cluster stops": func(r *rig) { r.store.isEnding.Store(true) },
		"the session ends": func(r *rig) {
			if err := r.registry.CloseSession(r.Context(), "s", false); err != nil {
				r.Fatal(err)
			}
			r.session.hasLeft.Store(true)
			r.NoteLeft("s")
		},
		"sleep_after is lowered": func(r *rig) {
			next := *r.session.pool.Config()
			next.Memory.SleepAfter = time.Second
			if _, err := r.session.pool.Reconfigure(r.Context(), nil, &next); err != nil {
				r.Fatal(err)
			}
		},
	}
	for name, happen := range events {
		t.Run(name, func(t *testing.T) {
			inBubble(t, checkpoint.Settings{Sync: true}, func(r *rig) {
				r.mustCall()
				<-time.After(2 * time.Second)
				happen(r)
				<-time.After(time.Second)
				if r.IsAwake("s") {
					r.Error("the worker still has the dict")
				}
			})
		})
	}
}
