package main

import (
	"cmp"
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit"
)

// sessionVisits spreads a workload's calls over its sessions. Session i belongs to caller i modulo the number of callers.
// Each caller cycles through its sessions, and a new measurement continues where the previous measurement has stopped.
type sessionVisits struct {
	sp     snakepit.Caller
	w      workload
	value  any
	ids    []string
	counts []int // for each session, the last value of its counter
	next   []int // for each caller, the session of its next call
}

func newSessionVisits(sp snakepit.Caller, w workload) *sessionVisits {
	v := &sessionVisits{sp: sp, w: w, value: w.value(), counts: make([]int, w.sessions)}
	prefix := cmp.Or(w.durable, "echo") + "-"
	if w.counts {
		prefix = "count-"
	}
	if w.remembers {
		prefix = "memory-"
	}
	for i := range w.sessions {
		v.ids = append(v.ids, fmt.Sprint(prefix, i))
	}
	for caller := range w.Callers {
		v.next = append(v.next, caller)
	}
	return v
}

// openAll calls each session once, so that no measurement includes the cost of opening a session.
func (v *sessionVisits) openAll(ctx context.Context) error {
	var callers errgroup.Group
	callers.SetLimit(v.w.Callers)
	for session := range v.ids {
		callers.Go(func() error {
			_, err := v.call(ctx, session)
			return err
		})
	}
	return callers.Wait()
}

func (v *sessionVisits) callNext(ctx context.Context, caller int) (int, error) {
	session := v.next[caller]
	v.next[caller] += v.w.Callers
	if v.next[caller] >= len(v.ids) {
		v.next[caller] = caller
	}
	return v.call(ctx, session)
}

// call makes one call in a session, and returns how many bytes have come back. In a counting workload, it fails if the
// session's counter shows a lost or repeated write.
func (v *sessionVisits) call(ctx context.Context, session int) (int, error) {
	in := snakepit.Session(v.ids[session])
	if v.w.durable != "" {
		return callDurably(ctx, v.sp, v.w, in)
	}
	if v.w.remembers {
		got, err := snakepit.Call[string](ctx, v.sp, "keep", arguments{v.w.newText()}, in)
		return len(got), err
	}
	if !v.w.counts {
		got, err := snakepit.Call[[]byte](ctx, v.sp, "echo", arguments{v.value}, in)
		return len(got), err
	}
	v.counts[session]++
	got, err := snakepit.Call[int](ctx, v.sp, "count", nil, in)
	if err == nil && got != v.counts[session] {
		err = fmt.Errorf("session %s has counted %d of %d calls", v.ids[session], got, v.counts[session])
	}
	return 0, err
}
