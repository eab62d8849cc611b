package backend

import (
	"context"
	"iter"

	"github.com/snakepit-go/snakepit/host/events"
)

// EventSource is a host that tells what happens in it.
type EventSource interface {
	// ReadEvents yields the remembered events, and with follow the new ones too.
	ReadEvents(ctx context.Context, follow bool) iter.Seq2[events.Event, error]
}

// ReadEvents implements EventSource.
func (h remote) ReadEvents(ctx context.Context, follow bool) iter.Seq2[events.Event, error] {
	if follow {
		return h.Client.Events(ctx)
	}
	return h.RecentEvents(ctx)
}
