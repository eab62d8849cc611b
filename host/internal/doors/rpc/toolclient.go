package rpc

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
	"github.com/snakepit-go/snakepit/proto/values"
)

const (
	// maxOffers is how many tools one client may offer.
	maxOffers = 1000
	// maxServing is how many calls of one client's tools may run at once.
	maxServing = 256
)

type serveStream = grpc.BidiStreamingServer[snakepitv1.ServeRequest, snakepitv1.ServeResponse]

// Serve implements snakepitv1.HostServer. The client's functions are host tools while
// the stream lives. This goroutine sends, and another one reads.
func (a *api) Serve(ss serveStream) error {
	c := &toolClient{
		out: make(chan *snakepitv1.ServeResponse), disconnected: make(chan struct{}), replica: a.engine.NewReplica(),
		waiting: map[uint64]chan *snakepitv1.ServeResult{}, removes: map[string]func(){},
	}
	defer close(c.disconnected)
	defer c.withdrawAll()
	defer a.nesting.serve(&c.nesting)()
	read := make(chan error, 1)
	a.readers.Go(func() { read <- c.run(ss, a.engine) })
	for {
		select {
		case r := <-c.out:
			if err := c.write(ss, r); err != nil {
				return err
			}
		case err := <-read:
			return err
		case <-a.ending:
			return errdefs.New(errdefs.Draining, "the host is stopping")
		}
	}
}

// toolClient is a client that offers tools over a Serve stream.
type toolClient struct {
	out          chan *snakepitv1.ServeResponse // to the goroutine that sends
	replica      string                         // its name among the clients that offer the same tools
	disconnected chan struct{}                  // closed when the stream has ended
	nesting      servedCalls
	adding       sync.Mutex // held while the engine may know of a tool that removes lacks

	mu      sync.Mutex // guards the fields below
	next    uint64
	waiting map[uint64]chan *snakepitv1.ServeResult
	removes map[string]func() // withdraw the offered tools, by name
	ended   bool              // withdrawAll was called
}

// write sends a message, but no call of a tool that is withdrawn: a client that has seen the withdrawal may leave at once.
func (c *toolClient) write(ss serveStream, r *snakepitv1.ServeResponse) error {
	call := r.GetCall()
	if call == nil {
		return ss.Send(r)
	}
	var err error
	if c.offers(call.GetTool()) {
		if err = ss.Send(r); err == nil {
			return nil
		}
	}
	c.answer(&snakepitv1.ServeResult{Id: call.GetId(), Declined: true})
	return err
}

// offers reports whether the client offers a tool. It waits for an offer that the engine is taking.
func (c *toolClient) offers(tool string) bool {
	c.adding.Lock()
	defer c.adding.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.removes[tool] != nil
}

// run reads the stream until it ends.
func (c *toolClient) run(ss serveStream, engine *host.Host) error {
	for {
		req, err := ss.Recv()
		if err != nil {
			return nil //nolint:nilerr // the client has closed its side, or is gone
		}
		switch {
		case req.GetOffer() != nil:
			if err := c.offer(ss.Context(), engine, req.GetOffer()); err != nil {
				return err
			}
		case req.GetResult() != nil:
			c.answer(req.GetResult())
		case req.GetWithdraw() != "":
			if err := c.withdraw(ss.Context(), req.GetWithdraw()); err != nil {
				return err
			}
		}
	}
}

// offer makes a function of the client's a host tool, and tells the client the result.
func (c *toolClient) offer(ctx context.Context, engine *host.Host, offer *snakepitv1.HostTool) error {
	name := offer.GetTool().GetName()
	err := access.Of(ctx).CheckOffer(name)
	if err == nil {
		err = c.add(engine, offer)
	}
	if err != nil {
		refused := &snakepitv1.OfferRefused{Name: name, Error: errdefs.ToProto(err)}
		return c.send(ctx, &snakepitv1.ServeResponse{Kind: &snakepitv1.ServeResponse_Refused{Refused: refused}, Withdraws: true})
	}
	return c.send(ctx, &snakepitv1.ServeResponse{Kind: &snakepitv1.ServeResponse_Offered{Offered: name}, Withdraws: true, Replica: c.replica})
}

func (c *toolClient) add(engine *host.Host, offer *snakepitv1.HostTool) error {
	c.adding.Lock()
	defer c.adding.Unlock()
	tool := toolOf(offer.GetTool())
	remove, err := engine.Offer(host.HostTool{
		Tool: tool, Exposed: offer.GetExposed(), Yields: !offer.GetOverride(), Returning: offer.GetReturning(), Replica: c.replica,
		Func: func(ctx context.Context, args []byte) ([]byte, error) {
			if !offer.GetTables() {
				var err error
				if args, err = values.WithoutTables(args); err != nil {
					return nil, errdefs.Wrap(errdefs.InvalidArguments, err, "arguments")
				}
			}
			return c.call(ctx, tool.Name, args)
		},
	})
	if err != nil {
		return err
	}
	if !c.keep(tool.Name, remove) {
		remove()
		return errdefs.New(errdefs.RateLimited, "a client can offer at most %d tools", maxOffers)
	}
	return nil
}

// keep stores remove for withdraw. It returns false if the tool must be removed at
// once.
func (c *toolClient) keep(name string, remove func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended || len(c.removes) >= maxOffers {
		return false
	}
	c.removes[name] = remove
	return true
}

// withdraw removes one tool, if the client offers it, and tells the client so. Its
// running calls go on.
func (c *toolClient) withdraw(ctx context.Context, name string) error {
	c.mu.Lock()
	remove := c.removes[name]
	delete(c.removes, name)
	c.mu.Unlock()
	if remove != nil {
		remove()
	}
	return c.send(ctx, &snakepitv1.ServeResponse{Kind: &snakepitv1.ServeResponse_Withdrawn{Withdrawn: name}})
}

// withdrawAll removes the client's tools.
func (c *toolClient) withdrawAll() {
	c.mu.Lock()
	removes := c.removes
	c.removes = nil
	c.ended = true
	c.mu.Unlock()
	for _, remove := range removes {
		remove()
	}
}

// call runs a function of the client's and waits for its result.
func (c *toolClient) call(ctx context.Context, tool string, args []byte) ([]byte, error) {
	id, answer, err := c.register(tool)
	if err != nil {
		return nil, err
	}
	defer c.unregister(id)
	req := &snakepitv1.ServeCall{
		Id: id, Tool: tool, Payload: args, Session: identity.SessionOf(ctx), Parent: c.nesting.begin(ctx, id), Metadata: tracing.Inject(ctx, nil),
	}
	defer c.nesting.end(id)
	if d, ok := ctx.Deadline(); ok {
		req.TimeoutUs = uint64(max(time.Until(d).Microseconds(), 1))
	}
	if err := c.send(ctx, &snakepitv1.ServeResponse{Kind: &snakepitv1.ServeResponse_Call{Call: req}}); err != nil {
		return nil, err
	}
	select {
	case r := <-answer:
		return resultOf(r)
	case <-ctx.Done():
		cancel := &snakepitv1.ServeResponse{Kind: &snakepitv1.ServeResponse_Cancel{Cancel: id}}
		detached, done := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer done()
		_ = c.send(detached, cancel) // fails only when the client is gone
		return nil, context.Cause(ctx)
	case <-c.disconnected:
		select {
		case r := <-answer: // it arrived just before
			return resultOf(r)
		default:
		}
		e := errdefs.New(errdefs.OutcomeUnknown, "the client that offers the tool went away")
		e.MayHaveRun = true
		return nil, e
	}
}

func resultOf(r *snakepitv1.ServeResult) ([]byte, error) {
	if r.GetDeclined() {
		return nil, errdefs.Wrap(errdefs.ToolNotFound, host.ErrNotBegun, "the tool was withdrawn")
	}
	if r.GetError() != nil {
		return nil, errdefs.FromProto(r.GetError())
	}
	return r.GetPayload(), nil
}

// register makes room for the result of a new call.
func (c *toolClient) register(tool string) (uint64, chan *snakepitv1.ServeResult, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) >= maxServing {
		return 0, nil, errdefs.Wrap(errdefs.QueueFull, host.ErrNotBegun, "the client that offers %s has %d calls under way", tool, maxServing)
	}
	c.next++
	answer := make(chan *snakepitv1.ServeResult, 1)
	c.waiting[c.next] = answer
	return c.next, answer, nil
}

func (c *toolClient) unregister(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.waiting, id)
}

// answer gives a result to its call. The result of a call that has ended is dropped.
func (c *toolClient) answer(r *snakepitv1.ServeResult) {
	c.mu.Lock()
	waiting := c.waiting[r.GetId()]
	delete(c.waiting, r.GetId())
	c.mu.Unlock()
	if waiting != nil {
		waiting <- r
	}
}

func (c *toolClient) send(ctx context.Context, r *snakepitv1.ServeResponse) error {
	select {
	case c.out <- r:
		return nil
	case <-c.disconnected:
		return errdefs.Wrap(errdefs.ToolNotFound, host.ErrNotBegun, "the client that offers the tool is gone")
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
