package rpc

import (
	"context"
	"errors"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/host/internal/doors/mux"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// maxPayload is the largest arguments, chunk or result, in bytes.
	maxPayload = 256 << 20
	// maxMessage is maxPayload and room for the rest of a message.
	maxMessage = maxPayload + 1<<20
	// stopTimeout is how long running calls may use the API after Serve's ctx has
	// ended.
	stopTimeout = 2 * time.Second
	// streamWorkers is how many goroutines wait for requests; more are started when all are
	// busy. A new goroutine grows its stack several times on the way to a worker.
	streamWorkers = 16
	// window is the size of gRPC's buffer between a stream and its reader, in bytes.
	window = 1 << 20
)

// Config describes a server's host.
type Config struct {
	Version string
	DataDir string
	// Warnings lists what an operator should see to; nil: nothing is known. Only with isWhole do they have private texts.
	Warnings func(isWhole bool) []string
	Logger   hclog.Logger // nil: none
	// Upgrade starts a new process that takes over the host, and returns its pid once
	// it's prepared. Nil: the host can't be upgraded in place.
	Upgrade func(ctx context.Context) (pid int, err error)
	// ReloadConfig reads the host's configuration again; nil: it has none to read.
	ReloadConfig func(ctx context.Context) (config.Reload, error)
	// Reload replaces the workers of a pool, or of all pools; nil: the engine's Reload alone does.
	Reload func(ctx context.Context, pool string, opts host.ReloadOptions) error
	// Workers lists the workers of a pool, or of all pools, with more than the engine knows; nil: the engine's Workers alone does.
	Workers func(ctx context.Context, pool string) []poolstatus.Worker
	// Erase erases sessions on all nodes, and names those that are down; nil: that isn't served.
	Erase func(ctx context.Context, ids ...string) (away []string, err error)
	// Overrides are the knobs that are set for all hosts; nil: there can't be any.
	Overrides PoolOverrides
	// Owner tells where clients reach the node that owns a session; empty: this node,
	// or unknown. Nil: the host isn't a node of a cluster.
	Owner func(session driver.SessionID) (address string)
	// OtherNodes tells where clients reach the other nodes of the cluster. Nil: the host isn't
	// a node.
	OtherNodes func() []string
	// StopTimeout returns how long running calls may use the API after Serve's ctx has
	// ended; nil: 2 s.
	StopTimeout func() time.Duration
	// Settle is called when the server begins to stop, and blocks while other doors need the engine and the
	// tools that clients offer. It reports whether it has made the engine leave its calls. clientsAllow says
	// whether this server's clients can bear that now, given the number of the engine's calls. It may be nil.
	Settle func(ctx context.Context, clientsAllow func(calls int64) bool) (left bool)
	// MaxClients returns how many clients may be connected. At that limit, idle
	// clients have to connect again with their next request, and then calls over further
	// connections fail with rate_limited. Nil: there's no limit.
	MaxClients func() int
	// Cluster answers for the host's node; the zero value: the host isn't a node.
	Cluster Cluster
	// Credentials tell who a client is, for Identify; nil: clients aren't identified.
	Credentials credentials.TransportCredentials
	// Identify returns the principal of a connection that Serve has accepted, given the context of its first request.
	// Nil: all who can connect are trusted. It mustn't block.
	Identify func(ctx context.Context) *access.Principal
	// Audit is called after each request by which an operator has changed something, or tried to; may be nil.
	Audit func(ctx context.Context, action string, t Target, err error)
	// Access manages the tokens of http_listen; nil: that isn't served.
	Access snakepitv1.AccessServer
	// Deploys takes code for the host and its cluster; nil: that isn't served.
	Deploys interface {
		snakepitv1.DeploysServer
		// Summary is for the status; nil: nothing was ever deployed.
		Summary() *snakepitv1.DeployState
	}
	// CallLog searches the records of failed and slow calls; nil: that isn't served.
	CallLog snakepitv1.CallLogServer
	// Events are what has happened in the host; nil: they aren't served.
	Events *events.History
	// Health answers gRPC's health checks, with pool_not_found for an unknown service; nil: they
	// aren't served.
	Health func(ctx context.Context, service string) error
}

// Server serves one host.
type Server struct {
	api     *api
	methods *localMethods
}

// api implements snakepit.v1.Host.
type api struct {
	snakepitv1.UnimplementedHostServer

	engine *host.Host
	cfg    Config
	calls  requestCount
	// plainStreams counts the streams that aren't resumable. A slow client may still be reading such
	// a stream after its call has ended.
	plainStreams atomic.Int64
	// clients bounds the connections.
	clients *clientLimit
	tickets tickets
	// nesting has the running calls of the tools that clients offer.
	nesting  servedClients
	draining chan struct{} // closed when the server begins to stop
	ending   chan struct{} // closed when clients that offer tools have to leave
	stopped  chan struct{} // closed when the connections are closed
	stopOnce sync.Once

	// readers are the goroutines that read streams beside their handlers. gRPC ends a
	// stream when its handler has returned. So Serve waits for the readers; a handler
	// that did would wait forever.
	readers sync.WaitGroup
}

// NewServer returns a server for an engine. It starts no goroutine.
func NewServer(engine *host.Host, cfg Config) *Server {
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	if cfg.StopTimeout == nil {
		cfg.StopTimeout = func() time.Duration { return stopTimeout }
	}
	if cfg.Identify == nil {
		cfg.Identify = func(context.Context) *access.Principal { return access.Trusted() }
	}
	a := &api{engine: engine, cfg: cfg, clients: newClientLimit(cfg.MaxClients, cfg.Logger), draining: make(chan struct{}), ending: make(chan struct{}), stopped: make(chan struct{})}
	return &Server{api: a, methods: newLocalMethods(a)}
}

// Serve accepts connections from all listeners until ctx ends or a listener fails. Then
// it lets running calls finish for up to StopTimeout, and closes the connections and
// listeners. Call it once.
func (s *Server) Serve(ctx context.Context, listeners ...net.Listener) error {
	g := grpc.NewServer(
		grpc.Creds(s.api.cfg.Credentials), grpc.InTapHandle(s.api.withPrincipal),
		grpc.MaxRecvMsgSize(maxMessage), grpc.MaxSendMsgSize(maxMessage),
		grpc.InitialWindowSize(window), grpc.InitialConnWindowSize(4*window),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: time.Minute, Timeout: 20 * time.Second}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 10 * time.Second, PermitWithoutStream: true}),
		grpc.UnaryInterceptor(s.api.unary), grpc.StreamInterceptor(s.api.stream),
		grpc.NumStreamWorkers(streamWorkers), grpc.WaitForHandlers(true),
	)
	s.api.register(g)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var accepting []*drainingListener
	for _, l := range listeners {
		accepting = append(accepting, newDrainingListener(l, s.api.clients, &s.api.tickets))
	}
	stopped := make(chan struct{})
	defer context.AfterFunc(ctx, func() {
		defer close(stopped)
		s.api.stop(ctx, g, accepting)
	})()
	var serving errgroup.Group
	for _, l := range accepting {
		serving.Go(func() error {
			defer cancel() // when one listener ends, all end
			return g.Serve(l)
		})
	}
	err := serving.Wait()
	<-stopped
	s.api.disconnect(g) // ends what a broken listener left
	s.api.readers.Wait()
	if errors.Is(err, grpc.ErrServerStopped) {
		return nil
	}
	return err
}

func (a *api) register(g grpc.ServiceRegistrar) {
	snakepitv1.RegisterHostServer(g, a)
	snakepitv1.RegisterMuxServer(g, muxServer{Server: &mux.Server{Run: a.runMuxed, Go: a.readers.Go, Socket: a.offerSocket, Stopping: a.draining, Stopped: a.stopped}})
	snakepitv1.RegisterClusterServer(g, &clusterServer{engine: a.engine, cluster: a.cfg.Cluster})
	snakepitv1.RegisterDebugServer(g, debugServer{engine: a.engine})
	if a.cfg.Access != nil {
		snakepitv1.RegisterAccessServer(g, a.cfg.Access)
	}
	if a.cfg.Deploys != nil {
		snakepitv1.RegisterDeploysServer(g, a.cfg.Deploys)
	}
	if a.cfg.CallLog != nil {
		snakepitv1.RegisterCallLogServer(g, a.cfg.CallLog)
	}
	if a.cfg.Events != nil {
		snakepitv1.RegisterEventsServer(g, eventsServer{history: a.cfg.Events, draining: a.draining})
	}
	if a.cfg.Health != nil {
		healthv1.RegisterHealthServer(g, healthServer{check: a.cfg.Health, draining: a.draining})
	}
}

// stop ends the server within StopTimeout. New connections stay in the listeners'
// queues, running calls may finish, and then the clients that offer tools are told to
// leave.
func (a *api) stop(ctx context.Context, g *grpc.Server, listeners []*drainingListener) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.cfg.StopTimeout())
	defer cancel()
	close(a.draining)
	var draining sync.WaitGroup
	for _, l := range listeners {
		draining.Go(func() { l.drain(ctx) })
	}
	draining.Wait()
	disconnect := func() { a.disconnect(g) }
	disarm := context.AfterFunc(ctx, disconnect)
	defer disarm()
	var polite sync.WaitGroup
	polite.Go(g.GracefulStop)
	if a.cfg.Settle != nil && a.cfg.Settle(context.WithoutCancel(ctx), a.mayLeave) {
		defer time.AfterFunc(leaveWait, cancel).Stop()
	} else {
		polite.Go(func() { a.leaveCalls(cancel) }) //nolint:contextcheck // the save hooks have a time of their own
		disarm()
		a.awaitOrLeaveCalls(ctx)
		defer context.AfterFunc(ctx, disconnect)()
	}
	a.calls.wait(ctx)
	close(a.ending)
	polite.Wait()
}

// disconnect closes all connections, and waits for their handlers.
func (a *api) disconnect(g *grpc.Server) {
	a.stopOnce.Do(func() { close(a.stopped) })
	g.Stop()
}

// requestCount counts running requests. Streams that last as long as their client
// aren't counted.
type requestCount struct {
	mu   sync.Mutex // guards the fields below
	n    int
	idle chan struct{} // closed when n gets to zero; nil: wait isn't running
}

func (r *requestCount) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.n++
}

func (r *requestCount) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.n--
	if r.n == 0 && r.idle != nil {
		close(r.idle)
		r.idle = nil
	}
}

func (r *requestCount) isZero() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.n == 0
}

// wait blocks until no request is running, or ctx ends.
func (r *requestCount) wait(ctx context.Context) {
	r.mu.Lock()
	if r.n == 0 {
		r.mu.Unlock()
		return
	}
	idle := make(chan struct{})
	r.idle = idle
	r.mu.Unlock()
	select {
	case <-idle:
	case <-ctx.Done():
	}
}

func (a *api) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (resp any, err error) {
	a.calls.begin()
	defer a.calls.end()
	defer func() { err = a.outcome(ctx, info.FullMethod, recover(), err) }()
	op, err := policyOf(info.FullMethod)
	if err != nil {
		return nil, err
	}
	end, err := a.admit(ctx, admittedAs(info.FullMethod, req))
	if err != nil {
		return nil, err
	}
	defer end()
	if err = a.checkScope(ctx, op, req); err == nil {
		resp, err = next(ctx, req)
		withholdFrom(ctx, resp)
	}
	a.audit(ctx, info.FullMethod, op, req, err)
	return resp, err
}

func (a *api) stream(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
	if info.FullMethod == snakepitv1.Mux_Open_FullMethodName {
		return next(srv, ss) // each of its calls is a request of its own, and comes by here
	}
	if info.FullMethod != snakepitv1.Host_Serve_FullMethodName {
		a.calls.begin()
		defer a.calls.end()
	}
	defer func() { err = a.outcome(ss.Context(), info.FullMethod, recover(), err) }()
	op, err := policyOf(info.FullMethod)
	if err != nil {
		return err
	}
	end, err := a.admit(ss.Context(), info.FullMethod)
	if err != nil {
		return err
	}
	defer end()
	if roleIn(op) != access.Operate && op.GetAudit() == snakepitv1.OperationPolicy_AUDIT_NEVER {
		return next(srv, ss)
	}
	checked := &checkedStream{ServerStream: ss, api: a, op: op}
	err = next(srv, checked)
	a.audit(ss.Context(), info.FullMethod, op, checked.first, err)
	return err
}

// admit refuses a request that its client may not make, or for which there's no room. The
// request counts until the function that it returns is called.
func (a *api) admit(ctx context.Context, method string) (end func(), err error) {
	if err := checkPermission(ctx, method); err != nil {
		return nil, err
	}
	return a.clients.begin(ctx, method)
}

func (a *api) outcome(ctx context.Context, method string, panicked any, err error) error {
	if err == nil && panicked == nil {
		return nil
	}
	return errdefs.ToStatusFor(ctx, access.Of(ctx).Redact(ctx, outcome(a.cfg.Logger, method, panicked, err)))
}

// outcome turns a handler's error or panic into an error for the client. All of them go
// through it.
func outcome(log hclog.Logger, method string, panicked any, err error) error {
	if panicked != nil {
		log.Error("a request panicked", "method", method, "panic", panicked, "stack", string(debug.Stack()))
		err = errdefs.New(errdefs.Internal, "internal error")
	}
	return errdefs.FromStatus(err) // gRPC makes some itself, as for a message that is too large
}
