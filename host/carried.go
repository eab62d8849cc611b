package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// standInFor returns a Call that only stands for a carried call. Each leg on this host is a Call of its own.
func (h *Host) standInFor(carried *carry.Call, err error) (*Call, error) {
	if err != nil {
		return nil, err
	}
	if first, isHere := carried.Leg().(carriedLeg); isHere {
		return &Call{host: h, carried: carried, id: first.id, target: first.target}, nil
	}
	return &Call{host: h, carried: carried, id: carried.ID(), target: target{tool: &driver.Tool{Name: carried.Tool()}}}, nil
}

// carriedEngine implements carry.Engine.
type carriedEngine struct{ host *Host }

func (e carriedEngine) Open(ctx context.Context, r driver.Request) (carry.Leg, error) {
	ctx, c := e.host.newCall(ctx, r)
	c.isCarriedLeg = true
	c, err := c.start(ctx)
	return carriedLeg{c}, err
}

func (e carriedEngine) NewCallID() string { return e.host.life.NewCallID() }

func (e carriedEngine) ResumeWait() time.Duration { return e.host.cfg.ResumeWait }

// forwardedEngine is the carry.Engine of one forwarded call.
type forwardedEngine struct {
	carriedEngine

	call driver.Forwarded
}

func (e forwardedEngine) Open(ctx context.Context, _ driver.Request) (carry.Leg, error) {
	c, err := e.host.peer.start(ctx, e.call)
	return carriedLeg{c}, err
}

type carriedLeg struct{ *Call }

// IsRunning reports false once only the caller's reading is left.
func (l carriedLeg) IsRunning() bool { return !pool.IsDone(l.attempt.Load().run.Done()) }

// IsResumable reports whether the call would go on without this engine.
func (l carriedLeg) IsResumable() bool { return l.attempt.Load().resumable }

// NeedsHost reports whether a resumable call has used a host tool or its session's state, or has a worker that keeps no calls.
func (l carriedLeg) NeedsHost() bool {
	a := l.attempt.Load()
	return a.resumable && a.grant != nil && !a.grant.OutlivesHost()
}
