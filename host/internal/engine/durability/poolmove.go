package durability

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// NewSingleTrial returns a Trial that has chosen no sessions. Its caller names a session to Load.
func (k *Keeper) NewSingleTrial(others driver.ToolServer) *Trial {
	return &Trial{keeper: k, others: others}
}

// HasCheckpoint reports whether a session's record names a checkpoint.
func (k *Keeper) HasCheckpoint(id driver.SessionID) bool {
	row, _ := k.records.Row(id)
	return k.store != nil && !row.Manifest.IsZero()
}

// RecordPool is checkpoint.Registry.SetPool for a session that is sealed, or has no dict.
func (k *Keeper) RecordPool(ctx context.Context, s driver.Session, pool string) (driver.Session, error) {
	return k.records.SetPool(ctx, s.ID, s.Epoch, pool)
}
