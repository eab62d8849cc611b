package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// forking reports whether the worker that was tried has been forked, if its pool asks for that.
func (d Doctor) forking(s config.Settings, worker driver.Description) {
	if s.Start != "fork" {
		return
	}
	if worker.NotForked == "" {
		d.okf("fork", "the worker was forked")
		return
	}
	cause, cure, _ := strings.Cut(worker.NotForked, "; ")
	d.report(Warning, "fork", "workers are executed instead: "+cause, cure)
}

// slots warns of `async def` tools that wait for each other, unless a knob asks for that.
func (d Doctor) slots(s config.Settings, worker driver.Description) {
	isChosen := s.Slots == 1 || s.WorkerProfile == "process"
	if !worker.AwaitsOnOneSlot || isChosen {
		return
	}
	d.report(Warning, "slots", "the adapter has `async def` tools, but each worker has one slot, so calls queue while a tool awaits",
		"set `slots = 32` in the adapter's class, or the knob slots; `def` tools then run on threads. The knob slots=1 keeps one slot")
}

// profile suggests the profile for models if the measured start is long for the pool's limits.
func (d Doctor) profile(s config.Settings, start time.Duration) {
	const cure = "for a model, set pool_profile=model"
	if start <= slowStart || s.PoolProfile == "model" {
		return
	}
	switch {
	case start > s.StartTimeout/2:
		d.report(Warning, "profile", fmt.Sprintf("a start takes %s, and fails after %s", start, s.StartTimeout), cure)
	case start > s.CancelGrace:
		found := fmt.Sprintf("a worker is killed %s after a cancel in native code, and a start takes %s", s.CancelGrace, start)
		d.report(Warning, "profile", found, cure)
	}
}
