package mcpserver

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"sync"
	"sync/atomic"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ServeStdio serves one client until its input or ctx ends.
func ServeStdio(ctx context.Context, cfg Config, in io.Reader, out io.Writer) error {
	n := newNode(cfg)
	user := access.Trusted()
	ctx = access.With(ctx, user)
	n.stdio = newSession(rand.Text(), user)
	s := newServer(n, user)
	s.mcp.AddReceivingMiddleware(s.withOpenRevision)
	awaitHost := s.attach(ctx)
	defer n.closeHostSessions(ctx, n.stdio)
	defer n.jobs.Close()
	defer n.jobs.StopTasks()
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	following.Go(func() {
		if awaitHost(ctx) != nil {
			sleep.For(ctx, farewell)
			cancel()
			return
		}
		every(ctx, func() {
			s.offer(ctx)
			n.jobs.Sweep(n.Knobs.ResultTTL)
		})
	})
	return s.mcp.Run(ctx, &pipe{in: in, out: output{to: out}, client: n.stdio, writing: make(chan struct{}, 1)})
}

// withOpenRevision keeps server/discover from settling the connection's revision. A client waits only seconds
// for that answer, and then sends initialize. A host that has started slowly finds both in its input.
// The SDK would refuse the second, so it gets the first in a session that nobody uses.
func (s *server) withOpenRevision(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, r mcp.Request) (mcp.Result, error) {
		probe, isProbe := r.(*mcp.ServerRequest[*mcp.DiscoverParams])
		if !isProbe {
			return next(ctx, method, r)
		}
		nowhere := &mcp.IOTransport{Reader: io.NopCloser(&bytes.Buffer{}), Writer: &output{to: io.Discard}}
		unused, err := s.mcp.Connect(ctx, nowhere, nil)
		if err != nil {
			return nil, errdefs.Wrap(errdefs.Internal, err, "answer server/discover")
		}
		defer func() { _ = unused.Close() }() // it has carried nothing
		probe.Session = unused
		return next(ctx, method, probe)
	}
}

// pipe is the SDK's transport and connection for standard input and output. It shows each message to the
// client's session first, as the Endpoint does over HTTP.
type pipe struct {
	mcp.Connection

	in     io.Reader
	client *session
	open   openRequests
	// hasBegun is set by the first request beyond server/discover. Until then the SDK would notify the
	// client as one of an older revision.
	hasBegun atomic.Bool

	writing chan struct{} // capacity 1
	out     output        // guarded by writing
}

func (p *pipe) Connect(ctx context.Context) (_ mcp.Connection, err error) {
	transport := &mcp.IOTransport{Reader: io.NopCloser(p.in), Writer: &p.out}
	p.Connection, err = transport.Connect(ctx)
	p.client.pipe = p
	return p, err
}

func (p *pipe) Read(ctx context.Context) (jsonrpc.Message, error) {
	for {
		message, err := p.Connection.Read(ctx)
		if response, ok := message.(*jsonrpc.Response); ok {
			p.client.apply(answerChange(response))
			continue
		}
		if request, ok := message.(*jsonrpc.Request); ok {
			markTask(request)
			p.open.note(request)
			if request.IsCall() && request.Method != "server/discover" {
				p.hasBegun.Store(true)
			}
		}
		return message, err
	}
}

func (p *pipe) Write(ctx context.Context, message jsonrpc.Message) error {
	response, isResponse := message.(*jsonrpc.Response)
	if !isResponse && !p.hasBegun.Load() {
		return nil
	}
	select {
	case p.writing <- struct{}{}:
		defer func() { <-p.writing }()
	case <-ctx.Done(): // A cancelled call doesn't wait for another one's write.
		return ctx.Err()
	}
	p.out.skipsSingle = isResponse && !p.open.end(response.ID)
	return p.Connection.Write(ctx, message)
}

// output is standard output, which stays open. The SDK writes a whole message or batch at once.
type output struct {
	to io.Writer
	// skipsSingle drops a message that is no batch. A batch waits for all of its responses, so it needs them all.
	skipsSingle bool
}

func (o *output) Write(data []byte) (int, error) {
	if o.skipsSingle && !bytes.HasPrefix(data, []byte("[")) {
		return len(data), nil
	}
	return o.to.Write(data)
}

func (*output) Close() error { return nil }
