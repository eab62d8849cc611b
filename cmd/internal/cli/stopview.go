package cli

import (
	"context"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/output"
)

// callView shows people what a stopping host waits for.
type callView struct {
	bar  *output.ProgressBar // nil: nothing is shown
	busy func(ctx context.Context) (calls int, ok bool)
	done func()
}

// nameAwaitedJobs says which jobs the host waits for, and reports whether it has said so.
func (s *stopping) nameAwaitedJobs(view *callView) bool {
	r, err := assembly.ReadRecord(s.dir)
	if err != nil || r.Awaits == "" {
		return false
	}
	if view.bar != nil {
		view.bar.End()
	}
	_ = printLines(s.stderr, "note: "+output.Clean(r.Awaits)+"\n") // a failed write can't be reported
	return true
}

// watchCalls connects to the host before it stops. Where that fails the view is empty.
func (s *stopping) watchCalls(ctx context.Context, r assembly.Record) *callView {
	if !output.IsTerminal(s.stderr) || s.json() {
		return &callView{}
	}
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	e, err := s.dialTarget(ctx, discover.SocketTarget(r.Socket))
	if err != nil {
		return &callView{}
	}
	return &callView{
		bar:  output.NewProgressBar(s.stderr),
		done: func() { _ = e.Close() }, // the host is going away
		busy: func(ctx context.Context) (calls int, ok bool) {
			ctx, cancel := context.WithTimeout(ctx, completionTimeout)
			defer cancel()
			st, err := e.Status(ctx)
			for _, pool := range st.Pools {
				calls += pool.Busy
			}
			return calls, err == nil
		},
	}
}

func (v *callView) show(ctx context.Context) {
	if v.bar == nil {
		return
	}
	if calls, ok := v.busy(ctx); ok && calls > 0 {
		v.bar.Show(snakepit.Progress{Done: float64(calls), Message: "running, which may finish …"})
		return
	}
	v.bar.Show(snakepit.Progress{Message: "running; the workers stop …"})
}

func (v *callView) end() {
	if v.bar != nil {
		v.bar.End()
		v.done()
	}
}
