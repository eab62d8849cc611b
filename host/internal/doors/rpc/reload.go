package rpc

import (
	"cmp"
	"context"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Reload implements snakepitv1.HostServer. A client that doesn't read the progress
// blocks only its own stream, and no worker.
func (a *api) Reload(req *snakepitv1.ReloadRequest, stream grpc.ServerStreamingServer[snakepitv1.ReloadResponse]) error {
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	reload := a.cfg.Reload
	if reload == nil {
		reload = a.engine.Reload
	}
	var unsent error
	err := reload(ctx, req.GetPool(), host.ReloadOptions{Progress: func(p poolstatus.ReloadProgress) {
		if unsent != nil {
			return
		}
		unsent = stream.Send(reloadResponseOf(p))
		if unsent != nil {
			cancel()
		}
	}})
	return cmp.Or(unsent, err)
}

func reloadResponseOf(p poolstatus.ReloadProgress) *snakepitv1.ReloadResponse {
	return &snakepitv1.ReloadResponse{Pool: p.Pool, Total: count(p.Total), Replaced: count(p.Replaced), Worker: string(p.Worker), Warning: p.Warning}
}

// DrainWorker implements snakepitv1.HostServer.
func (a *api) DrainWorker(ctx context.Context, req *snakepitv1.DrainWorkerRequest) (*snakepitv1.DrainWorkerResponse, error) {
	if err := a.engine.DrainWorker(ctx, driver.WorkerID(req.GetWorker())); err != nil {
		return nil, err
	}
	return &snakepitv1.DrainWorkerResponse{}, nil
}

// KillWorker implements snakepitv1.HostServer.
func (a *api) KillWorker(ctx context.Context, req *snakepitv1.KillWorkerRequest) (*snakepitv1.KillWorkerResponse, error) {
	if err := a.engine.KillWorker(ctx, driver.WorkerID(req.GetWorker())); err != nil {
		return nil, err
	}
	return &snakepitv1.KillWorkerResponse{}, nil
}
