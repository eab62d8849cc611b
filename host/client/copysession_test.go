package client_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// lostHost fails a copy as a connection does that breaks.
type lostHost struct {
	snakepitv1.UnimplementedHostServer
}

func (lostHost) Status(context.Context, *snakepitv1.StatusRequest) (*snakepitv1.StatusResponse, error) {
	return &snakepitv1.StatusResponse{State: "ready"}, nil
}

func (lostHost) CopySession(context.Context, *snakepitv1.CopySessionRequest) (*snakepitv1.CopySessionResponse, error) {
	return nil, status.Error(codes.Unavailable, "connection reset")
}

func copyOn(t *testing.T, h snakepitv1.HostServer) *errdefs.Error {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp") //nolint:usetesting // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "api.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	snakepitv1.RegisterHostServer(server, h)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer server.Stop()
	serving.Go(func() { _ = server.Serve(l) })
	c, err := client.Dial(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return errdefs.Of(snakepit.CopySession(t.Context(), c, "a", "b"))
}

func TestFailedCopySaysWhetherItMayExist(t *testing.T) {
	if e := copyOn(t, lostHost{}); e.Reason != errdefs.HostUnreachable || !e.MayHaveRun {
		t.Errorf("a lost host: %+v", e)
	}
}
