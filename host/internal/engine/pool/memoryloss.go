package pool

import (
	"context"
	"time"
)

// lossPause is how long losses are counted before they're logged, so that the end of many
// workers is one line.
const lossPause = time.Second

// memoryLoss counts what was lost with workers and hasn't been logged yet.
type memoryLoss struct {
	workers, sessions int
}

// noteLoss counts a worker that has ended without having been asked to, if it was the home of
// sessions. These sessions lose what they had in its memory. ctx is the host's.
func (p *Pool) noteLoss(ctx context.Context, m *Member) {
	p.mu.Lock()
	first := m.sessions > 0 && p.loss.workers == 0
	if m.sessions > 0 {
		p.loss.workers++
		p.loss.sessions += m.sessions
	}
	p.mu.Unlock()
	if first {
		p.env.Go(func() { p.logLoss(ctx) })
	}
}

func (p *Pool) logLoss(ctx context.Context) {
	Sleep(ctx, lossPause)
	p.mu.Lock()
	lost := p.loss
	p.loss = memoryLoss{}
	p.mu.Unlock()
	p.log.Error("workers died that were the homes of sessions", "workers", lost.workers, "sessions", lost.sessions,
		"hint", "what the workers' own variables held is lost; the sessions' state stays, and ctx.session.memory comes back from its last checkpoint")
}
