package client

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// fakeHost takes offers in memory.
type fakeHost struct {
	mu      sync.Mutex // guards all below
	away    error      // of the next streams
	refusal error      // of the next offers
	mute    bool       // the next offers get no answer
	opened  int        // streams
	streams []*fakeStream
	tools   map[string]int // how often each was taken
}

// fakeStream is a Serve stream to a fakeHost.
type fakeStream struct {
	grpc.ClientStream

	host *fakeHost
	ctx  context.Context //nolint:containedctx // a stream has one
	end  context.CancelFunc
	out  chan *snakepitv1.ServeResponse
}

func (h *fakeHost) open(ctx context.Context) (grpc.BidiStreamingClient[snakepitv1.ServeRequest, snakepitv1.ServeResponse], error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.opened++
	if h.away != nil {
		return nil, h.away
	}
	ctx, end := context.WithCancel(ctx)
	s := &fakeStream{host: h, ctx: ctx, end: end, out: make(chan *snakepitv1.ServeResponse, 100)}
	h.streams = append(h.streams, s)
	return s, nil
}

// set changes the host, and breaks its streams.
func (h *fakeHost) set(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
	for _, s := range h.streams {
		s.end()
	}
	h.streams = nil
}

func (s *fakeStream) Context() context.Context { return s.ctx }

func (s *fakeStream) CloseSend() error {
	s.end()
	return nil
}

func (s *fakeStream) Recv() (*snakepitv1.ServeResponse, error) {
	select {
	case r := <-s.out:
		return r, nil
	case <-s.ctx.Done():
		return nil, errdefs.New(errdefs.HostUnreachable, "the connection broke")
	}
}

func (s *fakeStream) Send(r *snakepitv1.ServeRequest) error {
	s.host.mu.Lock()
	defer s.host.mu.Unlock()
	name := r.GetOffer().GetTool().GetName()
	switch {
	case s.ctx.Err() != nil:
		return io.EOF
	case r.GetWithdraw() != "":
		s.out <- &snakepitv1.ServeResponse{Kind: &snakepitv1.ServeResponse_Withdrawn{Withdrawn: r.GetWithdraw()}}
	case s.host.mute:
	case s.host.refusal != nil:
		refused := &snakepitv1.OfferRefused{Name: name, Error: errdefs.ToProto(s.host.refusal)}
		s.out <- &snakepitv1.ServeResponse{Kind: &snakepitv1.ServeResponse_Refused{Refused: refused}}
	default:
		s.host.tools[name]++
		s.out <- &snakepitv1.ServeResponse{Kind: &snakepitv1.ServeResponse_Offered{Offered: name}}
	}
	return nil
}

// offering is a client of a fakeHost that offers a tool.
func offering(t *testing.T, h *fakeHost) *Client {
	t.Helper()
	h.tools = map[string]int{}
	ctx, stop := context.WithCancelCause(context.Background())
	c := &Client{ctx: func() context.Context { return ctx }, stop: stop, done: make(chan struct{}), conn: noConn{}}
	c.offers = newOffers(nil, c.finish, nil)
	c.offers.open = h.open
	if err := c.Offer(t.Context(), hostTool("price")); err != nil {
		t.Fatal(err)
	}
	return c
}

type noConn struct{ grpc.ClientConnInterface }

func (noConn) Close() error { return nil }

func hostTool(name string) snakepit.HostTool {
	return snakepit.HostTool{Name: name, Func: func(context.Context, []byte) ([]byte, error) { return nil, nil }}
}

func (h *fakeHost) taken(tool string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tools[tool]
}

func TestToolsAreOfferedUntilTheHostIsBackWithoutABusyLoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := &fakeHost{}
		c := offering(t, h)
		defer func() { _ = c.Close() }()
		h.set(func() { h.away = errdefs.New(errdefs.HostUnreachable, "nobody is there") })
		time.Sleep(time.Hour)
		h.set(func() {
			if most := int(time.Hour / (maxOfferWait / 2)); h.opened < 100 || h.opened > most+10 {
				t.Errorf("%d attempts in an hour; at most %d are in order", h.opened, most)
			}
			h.away = nil
		})
		time.Sleep(maxOfferWait)
		synctest.Wait()
		if h.taken("price") != 2 || c.Err() != nil {
			t.Errorf("taken %d times, %v", h.taken("price"), c.Err())
		}
	})
}

func TestClientWithoutOffersOpensNoStream(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := &fakeHost{}
		c := offering(t, h)
		defer func() { _ = c.Close() }()
		if err := c.Withdraw(t.Context(), "price"); err != nil {
			t.Fatal(err)
		}
		h.set(func() {})
		time.Sleep(time.Hour)
		if h.opened != 1 {
			t.Errorf("%d streams", h.opened)
		}
	})
}

func TestToolThatIsRefusedForTooLongIsLost(t *testing.T) {
	t.Parallel()
	for name, refuse := range map[string]func(*fakeHost){
		"tool":   func(h *fakeHost) { h.refusal = errdefs.New(errdefs.Exists, "another client has it") },
		"stream": func(h *fakeHost) { h.away = errdefs.New(errdefs.PermissionDenied, "not you") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				h := &fakeHost{}
				c := offering(t, h)
				defer func() { _ = c.Close() }()
				began := time.Now()
				h.set(func() { refuse(h) })
				<-c.Done()
				if waited := time.Since(began); waited < refusalTimeout || waited > refusalTimeout+10*time.Second {
					t.Errorf("it was given up after %s", waited)
				}
				if r := errdefs.ReasonOf(c.Err()); r != errdefs.Exists && r != errdefs.PermissionDenied {
					t.Errorf("%v", c.Err())
				}
				h.set(func() { h.refusal, h.away = nil, nil })
				if err := c.Offer(t.Context(), hostTool("price")); err != nil {
					t.Errorf("a new offer: %v", err)
				}
			})
		})
	}
}

func TestOfferThatIsGivenUpFreesItsName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := &fakeHost{}
		c := offering(t, h)
		defer func() { _ = c.Close() }()
		h.set(func() { h.mute = true })
		time.Sleep(maxOfferWait)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := c.Offer(ctx, hostTool("late")); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
		h.set(func() { h.mute = false })
		time.Sleep(maxOfferWait)
		if err := c.Offer(t.Context(), hostTool("late")); err != nil {
			t.Errorf("the second offer: %v", err)
		}
	})
}

// lateStream sends although its context has ended, as gRPC does until it has noticed that.
type lateStream struct {
	*fakeStream

	results chan *snakepitv1.ServeResult
}

func (s lateStream) Send(r *snakepitv1.ServeRequest) error {
	if r.GetResult() == nil {
		return s.fakeStream.Send(r)
	}
	s.results <- r.GetResult()
	return nil
}

func TestOutcomeOfAToolThatCloseInterruptedIsNotSent(t *testing.T) {
	for name, outcome := range map[string]error{"the context's error": context.Canceled, "a partial result": nil} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, closeClient := context.WithCancel(t.Context())
				stream := lateStream{
					fakeStream: &fakeStream{ctx: ctx, out: make(chan *snakepitv1.ServeResponse, 1)},
					results:    make(chan *snakepitv1.ServeResult, 1),
				}
				offers := newOffers(nil, nil, nil)
				offers.byName["price"] = &offer{tool: snakepit.HostTool{Name: "price", Func: func(ctx context.Context, _ []byte) ([]byte, error) {
					<-ctx.Done()
					return []byte{1}, outcome
				}}}
				stream.out <- &snakepitv1.ServeResponse{Kind: &snakepitv1.ServeResponse_Call{Call: &snakepitv1.ServeCall{Id: 1, Tool: "price"}}}
				var serving sync.WaitGroup
				serving.Go(newToolStream(stream, offers).run)
				synctest.Wait()
				closeClient()
				serving.Wait()
				if len(stream.results) > 0 {
					t.Errorf("the host got %v", <-stream.results)
				}
			})
		})
	}
}
