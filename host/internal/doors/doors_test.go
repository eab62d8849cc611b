//go:build unix

package doors_test

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/modelcontextprotocol/go-sdk/mcp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/internal/doors/httpapi"
	"github.com/snakepit-go/snakepit/host/internal/doors/inprocess"
	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/hosttest"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"

// sessionOfMCP has the checksum of a name that the host has made, so that every door takes it.
const sessionOfMCP = "mcp-aaaaaaaaaaaaaaaaaaaa3denzg"

// full has a value in each field. Each door sends as much of it as it can.
var full = driver.Request{
	Tool: "far", Payload: []byte{0x80}, Pool: "ml", Session: sessionOfMCP, MustExist: true, Idempotent: true, Stream: true, Input: true,
	Metadata: map[string]string{"traceparent": traceparent}, Caller: "me", Priority: driver.PriorityHigh,
	Affinity: driver.AffinityStrictQueue, Concurrent: true, Availability: driver.AvailabilityLocal, Tables: true, Declared: true, OtherNodes: true,
	Awaited: true, InPlace: true, CallID: "id", Named: true, Resumable: true, Skip: 3, ResumedTool: "near", ResumedNamed: true, RequiresInput: true,
	Form: driver.FormJSON, Replica: "r",
}

// door is one way into a host, with the fields of full that must arrive by it. All others must be zero.
type door struct {
	name    string
	send    func(*testing.T, *node) error
	carries string
}

const (
	byAllDoors = "Tool Payload Pool Session Metadata Declared "
	byGo       = byAllDoors + "MustExist Idempotent Caller Priority Affinity Concurrent Availability Tables "
	byWire     = byGo + "OtherNodes CallID Named Resumable Skip ResumedTool ResumedNamed RequiresInput Replica "
)

// The mux, the shared stream and the direct connection carry the message of "gRPC, unary" to the same method. The
// command's own host takes FromOptions. Package rpc tests the way from one node to another.
var doors = []door{
	{"in the process", callBy(inProcess), byGo + "CallID Named Awaited InPlace"},
	{"in the process, with chunks", streamBy(inProcess), byGo + "Stream Input Awaited"},
	{"client", callBy(dial), byGo + "CallID Named Awaited"},
	{"client, with chunks", streamBy(dial), byGo + "Stream Input"},
	{"gRPC, unary", sendUnary, byWire + "Awaited"},
	{"gRPC, stream", sendStream, byWire + "Stream"},
	{"HTTP", postAccepting("application/json"), byAllDoors + "Priority CallID Named Awaited RequiresInput"},
	{"HTTP, events", postAccepting("text/event-stream"), byAllDoors + "Priority CallID Named Stream RequiresInput"},
	{"MCP", sendMCP, byAllDoors + "MustExist Form RequiresInput"},
}

func TestEachFieldOfARequestArrivesThroughItsDoors(t *testing.T) {
	t.Parallel()
	for _, d := range doors {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			err := d.send(t, n)
			select {
			case got := <-n.forwarded:
				// The door writes these two, whatever was sent. The map may be that of full, which all doors share.
				got.Identity = ""
				got.Metadata = maps.Clone(got.Metadata)
				delete(got.Metadata, "snakepit-mcp")
				if diff := cmp.Diff(only(strings.Fields(d.carries)), got); diff != "" {
					t.Errorf("(-sent +arrived)\n%s", diff)
				}
			default:
				t.Fatalf("nothing has arrived: %v", err)
			}
		})
	}
}

func TestEachFieldOfARequestHasADoor(t *testing.T) {
	t.Parallel()
	for field := range reflect.TypeFor[driver.Request]().Fields() {
		if field.Name == "MorePayload" {
			continue // it arrives as a part of Payload
		}
		if field.Name == "Identity" || field.Name == "Job" || field.Name == "Form" {
			continue // no caller may send it
		}
		isCarried := slices.ContainsFunc(doors, func(d door) bool { return slices.Contains(strings.Fields(d.carries), field.Name) })
		if !isCarried || reflect.ValueOf(full).FieldByIndex(field.Index).IsZero() {
			t.Errorf("give %s a value in full, and list it for the doors that carry it", field.Name)
		}
	}
}

func only(fields []string) (r driver.Request) {
	for _, name := range fields {
		reflect.ValueOf(&r).Elem().FieldByName(name).Set(reflect.ValueOf(full).FieldByName(name))
	}
	return r
}

// node is a host whose only tool and session are on another node. So it forwards each request as it has
// arrived, to Open.
type node struct {
	checkpoint.SessionPeers

	engine    *host.Host
	address   string
	forwarded chan driver.Request
}

func (n *node) Open(_ context.Context, _ string, f driver.Forwarded) (driver.Running, driver.Place, error) {
	n.forwarded <- f.Request
	return nil, driver.Place{}, errdefs.New(errdefs.Internal, "the request has gone far enough")
}

func newNode(t *testing.T) *node {
	t.Helper()
	cluster := hosttest.NewCluster()
	here, there := cluster.Add("here"), cluster.Add("there")
	must(t, there.PublishTools(t.Context(), []driver.OfferedTool{{Tool: driver.Tool{Name: full.Tool}, Pool: full.Pool}}))
	_, err := there.OpenSession(t.Context(), driver.Session{ID: full.Session, Pool: full.Pool})
	must(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	n := &node{SessionPeers: here.Peers(), address: listener.Addr().String(), forwarded: make(chan driver.Request, 1)}
	n.engine, err = host.New(host.Config{Node: "here", Registry: here, Peers: n, Launcher: &drivertest.Launcher{}})
	must(t, err)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = n.engine.Run(t.Context()) })
	running.Go(func() { _ = rpc.NewServer(n.engine, rpc.Config{}).Serve(t.Context(), listener) })
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// goCaller is a snakepit.Caller, for which an engine in the process lacks only Close.
type goCaller struct{ *inprocess.Caller }

func (goCaller) Close() error { return nil }

func inProcess(_ *testing.T, n *node) snakepit.Caller {
	return goCaller{&inprocess.Caller{Engine: n.engine}}
}

func dial(t *testing.T, n *node) snakepit.Caller {
	t.Helper()
	c, err := client.Dial(t.Context(), n.address)
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func options(more ...snakepit.CallOption) []snakepit.CallOption {
	return append(more, snakepit.Pool(full.Pool), snakepit.Session(string(full.Session)), snakepit.MustExist(), snakepit.Idempotent(),
		snakepit.Metadata(full.Metadata), snakepit.As(full.Caller), snakepit.Priority(int(full.Priority)),
		snakepit.Affinity(string(full.Affinity)), snakepit.Concurrent(), snakepit.Local(), snakepit.Declared())
}

func callBy(connect func(*testing.T, *node) snakepit.Caller) func(*testing.T, *node) error {
	return func(t *testing.T, n *node) error {
		t.Helper()
		return connect(t, n).Call(t.Context(), full.Tool, nil, nil, options(snakepit.CallID(full.CallID), snakepit.InPlace(&snakepit.Loan{}))...)
	}
}

func streamBy(connect func(*testing.T, *node) snakepit.Caller) func(*testing.T, *node) error {
	return func(t *testing.T, n *node) error {
		t.Helper()
		for _, err := range connect(t, n).Stream(t.Context(), full.Tool, nil, options(snakepit.InputOf(1))...) {
			return err
		}
		return nil
	}
}

func hostClient(t *testing.T, n *node) snakepitv1.HostClient {
	t.Helper()
	conn, err := grpc.NewClient(n.address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return snakepitv1.NewHostClient(conn)
}

func sendUnary(t *testing.T, n *node) error {
	t.Helper()
	_, err := hostClient(t, n).Call(t.Context(), &snakepitv1.HostCallRequest{Invocation: calls.ToWire(full), Payload: full.Payload})
	return err
}

func sendStream(t *testing.T, n *node) error {
	t.Helper()
	stream, err := hostClient(t, n).Stream(t.Context())
	must(t, err)
	open := &snakepitv1.HostStreamOpen{Invocation: calls.ToWire(full), Payload: full.Payload}
	must(t, stream.Send(&snakepitv1.HostStreamRequest{Kind: &snakepitv1.HostStreamRequest_Open{Open: open}}))
	_, err = stream.Recv()
	return err
}

func postAccepting(mediaType string) func(*testing.T, *node) error {
	return func(t *testing.T, n *node) (err error) {
		t.Helper()
		r := httptest.NewRequestWithContext(access.With(t.Context(), access.Trusted()), http.MethodPost, "/v1/tools/"+full.Tool, nil)
		r.Header = http.Header{
			"Accept": {mediaType}, "Snakepit-Pool": {full.Pool}, "Snakepit-Session": {string(full.Session)}, "Snakepit-Priority": {"high"},
			"Idempotency-Key": {full.CallID}, "Traceparent": {traceparent},
		}
		mux := http.NewServeMux()
		for _, route := range (httpapi.API{Engine: n.engine}).Routes() {
			mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) { err = route.Serve(w, r) })
		}
		mux.ServeHTTP(httptest.NewRecorder(), r)
		return err
	}
}

type withoutRelay struct{ httpapi.API }

func (withoutRelay) Offer(context.Context, snakepit.HostTool) error        { return errors.ErrUnsupported }
func (withoutRelay) PoolsOfSession(context.Context, string) driver.Session { return driver.Session{} }

func sendMCP(t *testing.T, n *node) error {
	t.Helper()
	serverIn, clientOut := io.Pipe()
	clientIn, serverOut := io.Pipe()
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() {
		_ = mcpserver.ServeStdio(t.Context(), mcpserver.Config{Host: withoutRelay{httpapi.API{Engine: n.engine}}}, serverIn, serverOut)
	})
	session, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(t.Context(), &mcp.IOTransport{Reader: clientIn, Writer: clientOut}, nil)
	must(t, err)
	defer session.Close()
	_, err = session.CallTool(t.Context(), &mcp.CallToolParams{
		Name: full.Tool, Arguments: map[string]any{"snakepit_session": full.Session}, Meta: mcp.Meta{"traceparent": traceparent},
	})
	return err
}
