package stats

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// MaxTools is how many tools of a pool are counted by name.
	MaxTools = 128
	// OtherTools stands for all further tools. No tool can have this name.
	OtherTools = "(other)"
)

// Tools counts the ended calls of a pool by tool. Its zero value counts from zero.
type Tools struct {
	byName atomic.Pointer[map[string]*toolCalls] // replaced at a tool's first call
}

type toolCalls struct {
	ok     atomic.Uint64
	errors Failures
	run    Recorder
}

// ToolTotals are the counts of one tool, as in [Totals].
type ToolTotals struct {
	OK      uint64
	Errors  map[errdefs.Reason]uint64
	RunTime Histogram
}

// End counts the end of a call, with times as in [Calls.End].
func (t *Tools) End(tool string, began, now time.Duration, err error) {
	c := t.of(tool)
	if began != 0 {
		c.run.Observe(now - began)
	}
	if err != nil {
		c.errors.Add(errdefs.ReasonOf(err))
		return
	}
	c.ok.Add(1)
}

func (t *Tools) of(tool string) *toolCalls {
	for {
		var known map[string]*toolCalls
		old := t.byName.Load()
		if old != nil {
			known = *old
		}
		if c := known[tool]; c != nil {
			return c
		}
		if len(known) >= MaxTools && tool != OtherTools {
			return t.of(OtherTools)
		}
		more := map[string]*toolCalls{tool: {errors: NewFailures()}}
		maps.Copy(more, known)
		t.byName.CompareAndSwap(old, &more)
	}
}

// Totals gives the counts of each tool that has been called.
func (t *Tools) Totals() map[string]ToolTotals {
	all := map[string]ToolTotals{}
	if known := t.byName.Load(); known != nil {
		for name, c := range *known {
			all[name] = ToolTotals{OK: c.ok.Load(), Errors: c.errors.ByReason(), RunTime: c.run.Snapshot()}
		}
	}
	return all
}
