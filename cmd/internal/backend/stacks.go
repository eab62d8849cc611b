package backend

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/stacks"
)

// Inspector is a host that tells what the threads of its workers do.
type Inspector interface {
	Host
	// ReadStacks reads them once, or samples them for up to 5 s.
	ReadStacks(ctx context.Context, worker string, sample time.Duration) ([]driver.Stack, error)
}

// ReadStacks implements Inspector.
func (h remote) ReadStacks(ctx context.Context, worker string, sample time.Duration) ([]driver.Stack, error) {
	r, err := h.Stacks(ctx, worker, sample)
	return stacks.FromWire(r), err
}
