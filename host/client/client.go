package client

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/doors/mux"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/putbuffer"
	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// maxPayload is the largest arguments, chunk or result, in bytes.
	maxPayload = 256 << 20
	// maxMessage is maxPayload and room for the rest of a message.
	maxMessage = maxPayload + 1<<20
	// window is the size of gRPC's buffer between a stream and its reader, in bytes.
	window = 1 << 20
)

// Client is a connection to a host, or to several nodes of a cluster.
type Client struct {
	conn   connection
	socket string // the path of the only host's Unix socket; empty: it's reached otherwise
	api    snakepitv1.HostClient
	nodes  atomic.Pointer[clusterConn] // nil: there's one host

	log     func(message string, fields ...any)
	serving sync.WaitGroup
	muxes   sync.WaitGroup
	ctx     func() context.Context // the context of goroutines and of the stream that offers tools; stop ends it
	stop    context.CancelCauseFunc

	ids     callIDs
	offers  *offers
	done    chan struct{} // closed by finish
	buffers putbuffer.Set

	mu       sync.Mutex // guards the fields below
	offering bool       // the goroutine of offers was started
	err      error      // why done is closed
}

var _ snakepit.Caller = (*Client)(nil)

// connection sends requests to a host, or to one of several nodes.
type connection interface {
	grpc.ClientConnInterface
	io.Closer
}

// Dial connects to a host and checks that it answers; ctx bounds only that. target is
// the path of a Unix socket, unix:///path, or host:port. It may name several nodes of a
// cluster, separated by commas; one of them must answer.
//
// With an empty target, Dial looks for the host in the program's environment, as the command
// snakepit does. It takes the address in SNAKEPIT_HOST, else the host of SNAKEPIT_DATA_DIR or of
// the configuration SNAKEPIT_CONFIG, else the host of the default data directory, else the only
// host that this user runs on this machine. If there is none, the error says where Dial has looked.
//
// With several nodes, a session's calls go directly to the node that owns it. A call
// that certainly didn't run, because its node was gone or couldn't take it, is sent to
// another node until its deadline, and for at most 30 s.
//
// A client that was given the host:port of one node learns from it where the others are.
// It calls them when that node doesn't answer, or can't take a call. A request about a host
// itself, such as Status, always goes to the node that target names.
func Dial(ctx context.Context, target string, opts ...Option) (*Client, error) {
	if target == "" {
		var err error
		if target, err = discover.Target(os.Environ()); err != nil {
			return nil, err
		}
	}
	o := optionsOf(opts)
	live, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	c := &Client{log: o.logError, ctx: func() context.Context { return live }, stop: stop, done: make(chan struct{})}
	o.client = c
	if err := c.connect(splitAddresses(target), o.dial); err != nil { //nolint:contextcheck // connections outlive ctx
		stop(err)
		return nil, errdefs.Wrap(errdefs.HostUnreachable, err, "dial %s", target)
	}
	named, _ := c.conn.(*namedConn)
	c.conn = closableConn{c.conn, live.Done()}
	c.api = snakepitv1.NewHostClient(c.conn)
	c.offers = newOffers(c.api, c.finish, c.log)
	st, err := c.Status(ctx)
	if err != nil {
		_ = c.Close() // nothing was begun
		return nil, err
	}
	c.ids.learn(st)
	if named != nil && named.mayLearn() {
		c.noteNodes(named, st)                       //nolint:contextcheck // what it begins outlives ctx
		c.serving.Go(func() { c.learnNodes(named) }) //nolint:contextcheck // likewise
	}
	return c, nil
}

func (c *Client) connect(addresses []string, dial func(address string, several bool) (*grpc.ClientConn, error)) (err error) {
	switch len(addresses) {
	case 0:
		return errors.New("no address")
	case 1:
		if path, ok := socketPath(addresses[0]); ok {
			c.socket = path
		}
		c.conn, err = newNamedConn(addresses[0], dial)
		return err
	}
	all, err := newClusterConn(addresses, dial)
	if err != nil {
		return err
	}
	c.conn = all
	c.nodes.Store(all)
	c.serving.Go(func() { all.probeSilent(c.ctx()) })
	return nil
}

// The values for the parameter several of dial.
const (
	oneOfSeveral = true
	onlyHost     = false
)

// socketWait is how long a connection waits in the queue of a Unix socket. An upgrade leaves it there for up
// to twice the knob upgrade_wait, which is 30 s by default.
const socketWait = 75 * time.Second

// dial makes a connection, which connects when it's first used. With several nodes it
// fails sooner, since another node can answer.
func (o options) dial(address string, several bool) (*grpc.ClientConn, error) {
	alive := keepalive.ClientParameters{Time: 30 * time.Second, Timeout: 20 * time.Second}
	path, isSocket := socketPath(address)
	var calls muxed
	if o.token == "" {
		calls.dialer = &mux.Dialer{Credentials: o.creds, Go: o.client.goMux, Closing: o.client.ctx().Done()}
		if isSocket {
			calls.dialer.Socket = path
		}
	}
	opts := []grpc.DialOption{
		grpc.WithTransportCredentials(o.creds),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(4 * window),
		grpc.WithMaxHeaderListSize(errdefs.MaxHeaderList),
		grpc.WithUnaryInterceptor(calls.unary), grpc.WithStreamInterceptor(calls.stream),
	}
	if dialer := sockets.DialerFor(path); isSocket && dialer != nil {
		opts = append(opts, grpc.WithContextDialer(dialer))
	}
	if o.token != "" {
		opts = append(opts, grpc.WithPerRPCCredentials(o.token))
	}
	if several {
		alive = keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 2 * time.Second}
		opts = append(opts, grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: minDownTime, Multiplier: 1.6, Jitter: 0.2, MaxDelay: maxDownTime},
			MinConnectTimeout: time.Second,
		}))
	} else if isSocket {
		opts = append(opts, grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: socketWait}))
	}
	return grpc.NewClient(address, append(opts, grpc.WithKeepaliveParams(alive))...)
}

// Close withdraws the client's host tools, and ends the connection. Calls of those tools that haven't
// begun go to other clients that offer them. Running ones get a second to end; then their context ends, and
// their callers get outcome_unknown. Close returns after they have ended. Calls of the client that are under way
// then, and later ones, fail with [ErrClosed]. Close may be called again, and at any time.
func (c *Client) Close() error {
	defer c.buffers.Close()
	c.finish(errClosed("Close was called"))
	c.offers.leave()
	if !c.end() {
		c.muxes.Wait()
		c.serving.Wait()
		return nil
	}
	c.muxes.Wait() // they send their last cancels
	err := c.conn.Close()
	c.serving.Wait()
	return err
}

// end stops the client's goroutines. It returns false when that was done before.
func (c *Client) end() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx().Err() != nil {
		return false
	}
	c.stop(context.Canceled)
	return true
}

// Status returns the state of the host and its pools.
func (c *Client) Status(ctx context.Context) (*snakepitv1.StatusResponse, error) {
	return c.api.Status(ctx, &snakepitv1.StatusRequest{})
}

// Upgrade starts the host's program anew. The new process takes over the listener, the
// workers and the sessions. Upgrade returns its pid once it has checked its
// configuration. The old process ends after its running calls. After an error the host
// goes on as before.
func (c *Client) Upgrade(ctx context.Context) (pid int, err error) {
	r, err := c.api.Upgrade(ctx, &snakepitv1.UpgradeRequest{})
	return int(r.GetPid()), err
}

// ReloadConfig has the host read its configuration again and apply what a running host
// can change. It blocks until that is done. If the configuration is wrong, ReloadConfig fails
// with invalid_config, which lists every mistake, and nothing changes.
func (c *Client) ReloadConfig(ctx context.Context) (*snakepitv1.ReloadConfigResponse, error) {
	return c.api.ReloadConfig(ctx, &snakepitv1.ReloadConfigRequest{})
}

// SetPoolOverrides sets knobs of the named pool on all hosts of the cluster. These values win
// over each host's own configuration. It returns all overrides of the pool, and warnings of
// the host that answers. It blocks until the change is durable; each host applies it
// within moments. A host by itself counts as a cluster of one node.
//
// Errors: invalid_config with everything that is wrong, and then nothing has changed;
// pool_not_found; conflict for a host without a data directory; no_quorum.
func (c *Client) SetPoolOverrides(ctx context.Context, pool string, knobs map[string]string) (set map[string]string, warnings []string, err error) {
	r, err := c.api.SetPoolOverrides(ctx, &snakepitv1.SetPoolOverridesRequest{Pool: pool, Knobs: knobs})
	return r.GetKnobs(), r.GetWarnings(), err
}

// UnsetPoolOverrides removes overrides of a pool, all of them if no knob is named, and
// returns the knobs that it has removed. Each host's own configuration holds again.
func (c *Client) UnsetPoolOverrides(ctx context.Context, pool string, knobs ...string) (removed []string, err error) {
	r, err := c.api.UnsetPoolOverrides(ctx, &snakepitv1.UnsetPoolOverridesRequest{Pool: pool, Knobs: knobs})
	return r.GetKnobs(), err
}

// PoolOverrides lists the knobs that are set for all hosts, with their effect on the
// host that answers.
func (c *Client) PoolOverrides(ctx context.Context) ([]*snakepitv1.PoolOverride, error) {
	r, err := c.api.ListPoolOverrides(ctx, &snakepitv1.ListPoolOverridesRequest{})
	return r.GetOverrides(), err
}

// Reload replaces every worker of a pool, or of all pools if pool is empty, by a new worker.
// It blocks until the last old worker has ended. progress, which may be nil, is called
// after each step. If a new worker can't start, Reload returns that error and the
// remaining old workers serve on. When ctx ends no further worker is replaced.
func (c *Client) Reload(ctx context.Context, pool string, progress func(*snakepitv1.ReloadResponse)) error {
	stream, err := c.api.Reload(ctx, &snakepitv1.ReloadRequest{Pool: pool})
	if err != nil {
		return err
	}
	return follow(stream, progress)
}

// follow passes each message of a stream to progress, which may be nil, until the
// stream ends.
func follow[T any](stream grpc.ServerStreamingClient[T], progress func(*T)) error {
	for {
		step, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case progress != nil:
			progress(step)
		}
	}
}

// DrainWorker replaces a worker. The worker gets no new calls once its replacement is
// ready. DrainWorker blocks until the worker's calls and its process have ended.
func (c *Client) DrainWorker(ctx context.Context, id string) error {
	_, err := c.api.DrainWorker(ctx, &snakepitv1.DrainWorkerRequest{Worker: id})
	return err
}

// KillWorker ends a worker at once. Its running calls fail.
func (c *Client) KillWorker(ctx context.Context, id string) error {
	_, err := c.api.KillWorker(ctx, &snakepitv1.KillWorkerRequest{Worker: id})
	return err
}

// Stacks tells what the threads of a worker do. It reads their stacks once if sample is zero, and
// otherwise samples them for that time, which is at most 5 s.
func (c *Client) Stacks(ctx context.Context, worker string, sample time.Duration) (*snakepitv1.StacksResponse, error) {
	return snakepitv1.NewDebugClient(c.conn).Stacks(ctx, &snakepitv1.StacksRequest{Worker: worker, SampleUs: errdefs.Microseconds(sample)})
}

// Workers lists the workers of a pool, or of all pools if pool is empty.
func (c *Client) Workers(ctx context.Context, pool string) ([]*snakepitv1.WorkerStatus, error) {
	r, err := c.api.ListWorkers(ctx, &snakepitv1.ListWorkersRequest{Pool: pool})
	return r.GetWorkers(), err
}

// Sessions lists the open sessions of a pool, or of all pools if pool is empty.
func (c *Client) Sessions(ctx context.Context, pool string) ([]*snakepitv1.SessionStatus, error) {
	r, err := c.api.ListSessions(ctx, &snakepitv1.ListSessionsRequest{Pool: pool})
	return r.GetSessions(), err
}

// SessionDetails gives one session, with what it's doing and its state. On a host that tells
// operators from callers, only operators may ask.
func (c *Client) SessionDetails(ctx context.Context, id string) (*snakepitv1.GetSessionResponse, error) {
	return c.api.GetSession(ctx, &snakepitv1.GetSessionRequest{Session: id})
}

// OfferedTools lists the tools of a pool with their schemas. If pool is empty, it lists the
// tools of all pools and the host tools.
func (c *Client) OfferedTools(ctx context.Context, pool string) ([]*snakepitv1.OfferedTool, error) {
	r, err := c.api.ListTools(ctx, &snakepitv1.ListToolsRequest{Pool: pool})
	return r.GetTools(), err
}

// Tools implements snakepit.Caller.
func (c *Client) Tools(ctx context.Context) ([]snakepit.Tool, error) {
	return c.listTools(ctx, &snakepitv1.ListToolsRequest{})
}

func (c *Client) listTools(ctx context.Context, req *snakepitv1.ListToolsRequest) ([]snakepit.Tool, error) {
	list, err := c.api.ListTools(ctx, req)
	if err != nil {
		return nil, err
	}
	tools := make([]snakepit.Tool, 0, len(list.GetTools()))
	for _, o := range list.GetTools() {
		tools = append(tools, toolOf(o))
	}
	return tools, nil
}

// CloseSession ends a session once its calls have ended, and lets its worker forget it. It
// returns no error for a session that doesn't exist. A host tool may close the session of the
// tool that is calling it. The session then ends after that tool's call.
func (c *Client) CloseSession(ctx context.Context, id string) error {
	_, err := c.api.CloseSession(ctx, &snakepitv1.CloseSessionRequest{Session: id, Parent: parentOf(ctx)})
	return err
}

// CloseIdleSession ends a session that has had no call for the time idle, and reports whether it has ended. No call gets in
// between the check and the end. It needs the role operate.
func (c *Client) CloseIdleSession(ctx context.Context, id string, idle time.Duration) (hasEnded bool, _ error) {
	r, err := c.api.CloseIdleSession(ctx, &snakepitv1.CloseIdleSessionRequest{Session: id, IdleUs: errdefs.Microseconds(idle)})
	return r.GetClosed(), err
}

// TerminateSession ends a session and cancels its calls, whether they wait or run.
func (c *Client) TerminateSession(ctx context.Context, id string) error {
	_, err := c.api.CloseSession(ctx, &snakepitv1.CloseSessionRequest{Session: id, Terminate: true, Parent: parentOf(ctx)})
	return err
}
