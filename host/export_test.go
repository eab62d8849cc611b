package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// MarkMemory lets a session with a home count as one that uses its memory, which takes a Python worker otherwise.
func (h *Host) MarkMemory(id driver.SessionID) {
	s := h.sessions.Find(id)
	s.SetMemoryAt(h.pools.Member(s.State().Record.Home))
}

// Depart has a session leave its worker, for a reason that no command of the host brings about.
func (h *Host) Depart(ctx context.Context, id driver.SessionID, why sessions.Reason) (hasLeft bool, err error) {
	return h.sessions.Depart(ctx, id, why)
}

// Doubt returns what the result of a kept call must wait for. No fake worker keeps calls for the next host.
func (h *Host) Doubt(kept pool.Kept, call driver.KeptCall) callids.Doubt {
	return h.Handover().doubt(kept, call)
}
