package rpc

import (
	"slices"

	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// eventsServer implements snakepit.v1.Events.
type eventsServer struct {
	snakepitv1.UnimplementedEventsServer

	history  *events.History
	draining <-chan struct{}
}

// Read implements snakepitv1.EventsServer.
func (s eventsServer) Read(req *snakepitv1.EventsReadRequest, stream snakepitv1.Events_ReadServer) error {
	all := s.history.Read(stream.Context(), s.draining)
	var end error = driver.Draining() // a client that follows is only sent away when the host stops
	if !req.GetFollow() {
		all = slices.Values(s.history.Recent())
		end = nil
	}
	for e := range all {
		if err := stream.Send(events.ToWire(e)); err != nil {
			return err
		}
	}
	return end
}
