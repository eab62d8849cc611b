package sessions

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestIllegalChangesOfASessionChangeNothing(t *testing.T) {
	t.Parallel()
	records := []event{eventNewHome, eventOldHome, eventOldMemoryHome, eventMissingHome, eventNoHome}
	loads := []event{eventLoadFoundRestored, eventLoadFoundUnrestored}
	ofAHome := slices.Concat([]event{eventHookRan, eventCallStarted, eventDeparted}, loads)
	outOfUse := slices.Concat(records, ofAHome, []event{eventFoundOpened, eventTerminated, eventExpired, eventCloseBegun, eventDisowned})
	for name, c := range map[string]struct{ history, illegal []event }{
		"new":           {nil, append([]event{eventFoundOpened, eventDisowned}, ofAHome...)},
		"between homes": {[]event{eventNewHome, eventDeparted}, ofAHome},
		"lost its home": {[]event{eventMissingHome}, ofAHome},
		"needs a hook":  {[]event{eventNewHome}, loads},
		"ready":         {[]event{eventNewHome, eventHookRan}, append([]event{eventHookRan}, loads...)},
		"live":          {[]event{eventNewHome, eventHookRan, eventCallStarted}, append([]event{eventHookRan, eventCallStarted}, loads...)},
		"inherited":     {[]event{eventOldHome}, append([]event{eventCallStarted}, loads...)},
		"awaits a load": {[]event{eventOldMemoryHome}, []event{eventHookRan, eventCallStarted}},
		"lacks a hook":  {[]event{eventOldMemoryHome, eventLoadFoundUnrestored}, append([]event{eventCallStarted}, loads...)},
		"terminated":    {[]event{eventNoHome, eventTerminated}, append([]event{eventTerminated}, ofAHome...)},
		"expired":       {[]event{eventNoHome, eventExpired}, slices.Concat(records, ofAHome, []event{eventFoundOpened})},
		"moved":         {[]event{eventNewHome, eventDisowned}, outOfUse},
		"closed":        {[]event{eventNewHome, eventClosed}, append([]event{eventClosed}, outOfUse...)},
	} {
		s := Entry{table: &Table{}}
		for _, e := range c.history {
			if !s.transition(e) {
				t.Fatalf("%s: event %d of its history is illegal", name, e)
			}
		}
		for e := eventNewHome; e <= eventDisowned; e++ {
			want := !slices.Contains(c.illegal, e) && e != eventCloseOver // None of them is being closed.
			if next, isLegal := s.after(e); isLegal != want || (!isLegal && next != s.state) {
				t.Errorf("%s, event %d: legal is %t, and %+v follows", name, e, isLegal, next)
			}
		}
	}
}

func TestEngineIsToldOnceThatASessionIsNoLongerOpen(t *testing.T) {
	t.Parallel()
	for _, end := range []event{eventExpired, eventDisowned, eventClosed} {
		told := 0
		s := Entry{table: &Table{engine: Engine{Left: func(driver.SessionID) { told++ }}}}
		s.transition(eventNewHome)
		s.transition(end)
		s.transition(end)
		if told != 1 {
			t.Errorf("after event %d the engine was told %d times", end, told)
		}
	}
}
