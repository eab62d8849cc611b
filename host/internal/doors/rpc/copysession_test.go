package rpc_test

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// failingConn fails each request as gRPC itself would.
type failingConn struct {
	grpc.ClientConnInterface

	code codes.Code
}

func (c failingConn) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	return status.Error(c.code, "from gRPC")
}

func TestCopyOnALostNodeMayHaveBeenMade(t *testing.T) {
	copyBy := func(code codes.Code) *errdefs.Error {
		peers := rpc.NewPeers(func(context.Context, string) (grpc.ClientConnInterface, error) { return failingConn{code: code}, nil })
		copier, ok := peers.(interface {
			CopySession(ctx context.Context, node string, from, to driver.SessionID) error
		})
		if !ok {
			t.Fatal("the peers can't copy")
		}
		return errdefs.Of(copier.CopySession(t.Context(), "n2", "a", "b"))
	}
	if e := copyBy(codes.Unavailable); e.Reason != errdefs.HostUnreachable || !e.MayHaveRun {
		t.Errorf("a lost node: %+v", e)
	}
}
