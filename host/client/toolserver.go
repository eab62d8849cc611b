package client

import (
	"context"
	"errors"
	"io"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// toolStream is a Serve stream, over which a host calls the tools of a client. One
// goroutine reads it. Each call has a goroutine, and the host bounds their number.
type toolStream struct {
	stream    grpc.BidiStreamingClient[snakepitv1.ServeRequest, snakepitv1.ServeResponse]
	offers    *offers
	calls     sync.WaitGroup
	ended     chan struct{} // closed when the stream has ended
	cutOff    func()        // ends the stream at once
	callEnded chan struct{} // capacity 1: a call has left running

	// The fields below are guarded by offers.mu.
	asked     map[string][]*offer        // the host hasn't answered these offers yet
	returning map[string][]chan struct{} // closed when the host has taken back the tool
	answered  bool                       // the host has answered an offer
	err       error                      // why the stream ended

	mu      sync.Mutex // guards running
	running map[uint64]context.CancelFunc

	sending sync.Mutex // held around stream.Send, which isn't safe for concurrent use
}

func newToolStream(stream grpc.BidiStreamingClient[snakepitv1.ServeRequest, snakepitv1.ServeResponse], t *offers) *toolStream {
	return &toolStream{
		stream: stream, offers: t, ended: make(chan struct{}), callEnded: make(chan struct{}, 1),
		asked: map[string][]*offer{}, returning: map[string][]chan struct{}{}, running: map[uint64]context.CancelFunc{},
	}
}

// run reads the stream until it ends. It returns after the stream's calls.
func (s *toolStream) run() {
	ctx, cancel := context.WithCancel(s.stream.Context())
	defer s.calls.Wait()
	defer cancel()
	for {
		r, err := s.stream.Recv()
		if err != nil {
			s.end(err)
			return
		}
		s.handle(ctx, r)
	}
}

func (s *toolStream) handle(ctx context.Context, r *snakepitv1.ServeResponse) {
	switch k := r.GetKind().(type) {
	case *snakepitv1.ServeResponse_Call:
		s.begin(ctx, k.Call)
	case *snakepitv1.ServeResponse_Cancel:
		s.cancel(k.Cancel)
	case *snakepitv1.ServeResponse_Offered:
		s.offers.replica.Store(new(r.GetReplica()))
		s.settleOffer(ctx, k.Offered, nil)
	case *snakepitv1.ServeResponse_Refused:
		s.settleOffer(ctx, k.Refused.GetName(), errdefs.FromProto(k.Refused.GetError()))
	case *snakepitv1.ServeResponse_Withdrawn:
		s.settleWithdrawal(k.Withdrawn)
	}
}

// end notes why the stream has ended. Its tools can't be called any more.
func (s *toolStream) end(err error) {
	if errors.Is(err, io.EOF) {
		err = errdefs.New(errdefs.HostUnreachable, "the host takes no tools over this connection any more")
	}
	s.offers.mu.Lock()
	s.err = err
	for _, waiting := range s.returning {
		for _, gone := range waiting {
			close(gone)
		}
	}
	clear(s.returning)
	s.offers.mu.Unlock()
	close(s.ended)
}

func (s *toolStream) send(r *snakepitv1.ServeRequest) error {
	s.sending.Lock()
	defer s.sending.Unlock()
	return s.stream.Send(r)
}

// offer offers a tool to the host, unless it was taken back meanwhile. If the stream has
// ended, the next one offers the tool.
func (s *toolStream) offer(o *offer) {
	s.sending.Lock() // first, so that a withdrawal that comes later is also sent later
	defer s.sending.Unlock()
	name, t := o.tool.Name, s.offers
	t.mu.Lock()
	wanted := t.byName[name] == o
	request := o.request
	if wanted {
		s.asked[name] = append(s.asked[name], o)
		if o.taken && !request.GetReturning() {
			request = proto.CloneOf(request) // an earlier stream may still be sending the other
			request.Returning = true
			o.request = request
		}
	}
	t.mu.Unlock()
	if wanted {
		_ = s.stream.Send(&snakepitv1.ServeRequest{Kind: &snakepitv1.ServeRequest_Offer{Offer: request}}) // it fails only when the stream has ended
	}
}

// settleOffer takes the host's answer to an offer. A tool that a host had taken before
// is offered again: its name may still belong to a connection that is dead.
func (s *toolStream) settleOffer(ctx context.Context, name string, refusal *errdefs.Error) {
	o := s.nextAsked(name)
	if o == nil {
		return // the host has answered what it wasn't asked
	}
	if refusal == nil {
		s.offers.noteTaken(o)
		return
	}
	if wait := s.offers.noteRefusal(o, refusal); wait > 0 {
		s.calls.Go(func() {
			if sleep.For(ctx, wait) {
				s.offer(o)
			}
		})
	}
}

// nextAsked takes the oldest offer of a name that the host hasn't answered; nil: none.
func (s *toolStream) nextAsked(name string) *offer {
	s.offers.mu.Lock()
	defer s.offers.mu.Unlock()
	s.answered = true
	asked := s.asked[name]
	switch len(asked) {
	case 0:
		return nil
	case 1:
		delete(s.asked, name)
	default:
		s.asked[name] = asked[1:]
	}
	return asked[0]
}

// withdraw takes back a tool. It returns a channel that is closed when the host has done
// so, or the stream has ended.
func (s *toolStream) withdraw(name string) <-chan struct{} {
	gone := make(chan struct{})
	s.offers.mu.Lock()
	if s.err != nil {
		close(gone)
	} else {
		s.returning[name] = append(s.returning[name], gone)
	}
	s.offers.mu.Unlock()
	s.forget(name)
	return gone
}

// forget is withdraw without waiting for the host.
func (s *toolStream) forget(name string) {
	_ = s.send(&snakepitv1.ServeRequest{Kind: &snakepitv1.ServeRequest_Withdraw{Withdraw: name}}) // it fails only when the stream has ended
}

// settleWithdrawal tells the callers of withdraw that the host has taken back a tool.
func (s *toolStream) settleWithdrawal(name string) {
	s.offers.mu.Lock()
	defer s.offers.mu.Unlock()
	for _, gone := range s.returning[name] {
		close(gone)
	}
	delete(s.returning, name)
}

// leave withdraws the tools, and ends the stream after the answer to its last call. It blocks until the stream has ended.
func (s *toolStream) leave(tools []string) {
	var withdrawals []<-chan struct{}
	for _, name := range tools {
		withdrawals = append(withdrawals, s.withdraw(name))
	}
	for _, gone := range withdrawals {
		<-gone
	}
	for s.hasCalls() {
		select {
		case <-s.callEnded:
		case <-s.ended:
			return
		}
	}
	s.sending.Lock()
	_ = s.stream.CloseSend() // it fails only when the stream has ended
	s.sending.Unlock()
	<-s.ended
}

func (s *toolStream) hasCalls() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.running) > 0
}

func (s *toolStream) cancel(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if stop := s.running[id]; stop != nil {
		stop()
	}
}
