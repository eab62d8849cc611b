package rpc_test

import (
	"context"
	"encoding/binary"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestStreamOverHTTPEndsAfterTheClientsSide(t *testing.T) {
	for name, c := range map[string]struct {
		input             bool
		halfCloses, lasts time.Duration
	}{
		"a late half-close": {false, 300 * time.Millisecond, 300 * time.Millisecond},
		"no half-close":     {false, time.Hour, time.Second},
		"with input":        {true, time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				handler := serveHTTP(t)
				body, client := io.Pipe()
				opening := openingFrame(t, c.input)
				go func() { _, _ = client.Write(opening) }()
				defer time.AfterFunc(c.halfCloses, func() { _ = client.Close() }).Stop()
				ctx := context.WithValue(t.Context(), http.ServerContextKey, new(http.Server))
				ctx = access.With(ctx, access.NewPrincipal(access.Token{Role: access.Call}))
				request := httptest.NewRequestWithContext(ctx, http.MethodPost, snakepitv1.Host_Stream_FullMethodName, body)
				request.ProtoMajor = 2
				request.Header.Set("Content-Type", "application/grpc")

				answer, began := httptest.NewRecorder(), time.Now()
				handler.ServeHTTP(answer, request)

				if status := answer.Header().Get("Grpc-Status"); status != "0" || time.Since(began) != c.lasts {
					t.Errorf("ended after %v, with %v", time.Since(began), answer.Header())
				}
			})
		})
	}
}

func serveHTTP(t *testing.T) http.Handler {
	t.Helper()
	engine, err := host.New(host.Config{
		Launcher: &drivertest.Launcher{Tools: []drivertest.Tool{echo()}},
		Pools:    []pool.Config{{Name: "main", Size: 1, Command: driver.Command{Path: "fake"}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = engine.Run(t.Context()) })
	t.Cleanup(running.Wait)
	if err := engine.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	handler, _ := rpc.NewServer(engine, rpc.Config{}).HTTP()
	return handler
}

func openingFrame(t *testing.T, input bool) []byte {
	t.Helper()
	open := &snakepitv1.HostStreamOpen{Invocation: &snakepitv1.Invocation{Tool: "echo"}, Payload: []byte{0x80}, Input: input}
	message, err := proto.Marshal(&snakepitv1.HostStreamRequest{Kind: &snakepitv1.HostStreamRequest_Open{Open: open}})
	if err != nil {
		t.Fatal(err)
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
}
