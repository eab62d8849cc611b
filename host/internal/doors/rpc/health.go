package rpc

import (
	"context"
	"time"

	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// healthInterval is how often a watched service is checked.
const healthInterval = 250 * time.Millisecond

// healthServer implements grpc.health.v1.Health. gRPC's own server reports the status that was last
// set, whereas healthServer runs a check for each request.
type healthServer struct {
	healthv1.UnimplementedHealthServer

	check    func(ctx context.Context, service string) error
	draining <-chan struct{}
}

// Check implements healthv1.HealthServer.
func (s healthServer) Check(ctx context.Context, req *healthv1.HealthCheckRequest) (*healthv1.HealthCheckResponse, error) {
	err := s.check(ctx, req.GetService())
	if status := servingStatus(err); status != healthv1.HealthCheckResponse_SERVICE_UNKNOWN {
		return &healthv1.HealthCheckResponse{Status: status}, nil
	}
	return nil, err
}

// Watch implements healthv1.HealthServer.
func (s healthServer) Watch(req *healthv1.HealthCheckRequest, stream healthv1.Health_WatchServer) error {
	ctx := stream.Context()
	sent := healthv1.HealthCheckResponse_UNKNOWN
	for {
		if status := servingStatus(s.check(ctx, req.GetService())); status != sent {
			if err := stream.Send(&healthv1.HealthCheckResponse{Status: status}); err != nil {
				return err
			}
			sent = status
		}
		select {
		case <-time.After(healthInterval):
		case <-s.draining:
			return driver.Draining()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func servingStatus(err error) healthv1.HealthCheckResponse_ServingStatus {
	switch {
	case err == nil:
		return healthv1.HealthCheckResponse_SERVING
	case errdefs.ReasonOf(err) == errdefs.PoolNotFound:
		return healthv1.HealthCheckResponse_SERVICE_UNKNOWN
	}
	return healthv1.HealthCheckResponse_NOT_SERVING
}
