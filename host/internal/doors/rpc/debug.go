package rpc

import (
	"context"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/stacks"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// debugServer implements snakepit.v1.Debug.
type debugServer struct {
	snakepitv1.UnimplementedDebugServer

	engine *host.Host
}

// Stacks implements snakepitv1.DebugServer.
func (s debugServer) Stacks(ctx context.Context, req *snakepitv1.StacksRequest) (*snakepitv1.StacksResponse, error) {
	all, err := s.engine.Stacks(ctx, driver.WorkerID(req.GetWorker()), errdefs.Duration(req.GetSampleUs()))
	return stacks.ToWire(all), err
}
