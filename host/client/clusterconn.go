package client

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// maxNodes bounds how many nodes a client learns of.
	maxNodes = 64
	// minRetryWait and maxRetryWait bound the wait between two rounds of all nodes.
	minRetryWait = 20 * time.Millisecond
	maxRetryWait = 500 * time.Millisecond
	// retryTimeout is how long a call looks for a node that accepts it, at most. Its
	// deadline may end that earlier.
	retryTimeout = 30 * time.Second
	// quorumWait is how long a session's call looks for a node that reaches a majority.
	quorumWait = 2 * time.Second
)

// clusterConn connects to several nodes of a cluster, any of which may be down. A
// session's calls go to the node that owns it, once that is known. Other calls go in
// turn to the nodes that answer. A call that certainly didn't run is sent to another
// node, until its deadline or retryTimeout.
type clusterConn struct {
	dial      func(address string, several bool) (*grpc.ClientConn, error)
	owners    owners
	preferred *nodeConn // gets all calls while it answers; nil: there's none

	mu     sync.Mutex // guards all below
	nodes  []*nodeConn
	next   int
	closed bool
}

var _ connection = (*clusterConn)(nil)

func newClusterConn(addresses []string, dial func(string, bool) (*grpc.ClientConn, error)) (*clusterConn, error) {
	c := &clusterConn{dial: dial}
	for _, a := range addresses {
		if _, err := c.add(a); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

// add returns the node at an address. It connects to a new one.
func (c *clusterConn) add(address string) (*nodeConn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		if n.address == address {
			return n, nil
		}
	}
	if c.closed || len(c.nodes) == maxNodes {
		return nil, errdefs.New(errdefs.RateLimited, "a client talks to at most %d nodes", maxNodes)
	}
	conn, err := c.dial(address, oneOfSeveral)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.HostUnreachable, err, "dial %s", address)
	}
	n := newNodeConn(address, conn, func() (*grpc.ClientConn, error) { return c.dial(address, oneOfSeveral) })
	c.nodes = append(c.nodes, n)
	return n, nil
}

// Close implements io.Closer.
func (c *clusterConn) Close() error {
	c.mu.Lock()
	all := c.nodes
	c.closed = true
	c.mu.Unlock()
	var errs []error
	for _, n := range all {
		errs = append(errs, n.close())
	}
	return errors.Join(errs...)
}

// inOrder returns the nodes in the order in which to try them: those that answer, in
// turn, then those that failed, the soonest to be tried again first.
func (c *clusterConn) inOrder() []*nodeConn {
	c.mu.Lock()
	c.next++
	n := c.next % len(c.nodes)
	all := slices.Concat(c.nodes[n:], c.nodes[:n])
	c.mu.Unlock()
	if i := slices.Index(all, c.preferred); i > 0 {
		all = slices.Insert(slices.Delete(all, i, i+1), 0, c.preferred)
	}
	now := time.Now()
	slices.SortStableFunc(all, func(a, b *nodeConn) int { return a.availableAt(now).Compare(b.availableAt(now)) })
	return all
}

// candidates is inOrder with the best node for a call first. Most calls get no further.
func (c *clusterConn) candidates(ctx context.Context, session string) iter.Seq[*nodeConn] {
	return func(yield func(*nodeConn) bool) {
		best := c.parentsNode(ctx)
		if best == nil && c.preferred == nil {
			best = c.owners.of(session)
		}
		if best != nil && !best.answers(time.Now()) {
			best = nil
		}
		if best != nil && !yield(best) {
			return
		}
		for _, n := range c.inOrder() {
			if n != best && !yield(n) {
				return
			}
		}
	}
}

// Invoke implements grpc.ClientConnInterface.
func (c *clusterConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	call, _ := args.(*snakepitv1.HostCallRequest)
	session := call.GetInvocation().GetSession()
	mayRunTwice := call.GetInvocation().GetIdempotent() || mayRepeat(method)
	return c.try(ctx, session, mayRunTwice, func(n *nodeConn) error {
		var header metadata.MD
		conn := n.beginRequest()
		err := conn.Invoke(ctx, method, args, reply, append(slices.Clip(opts), grpc.Header(&header))...)
		n.endRequest()
		err = n.requestError(ctx, conn, err)
		c.noteAnswer(n, session, header, err)
		return err
	})
}

// NewStream implements grpc.ClientConnInterface. It opens a stream on the first node
// that accepts one. If the stream breaks, the caller has to repeat its messages.
func (c *clusterConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (s grpc.ClientStream, err error) {
	session := sessionOf(ctx)
	err = c.try(ctx, session, onlyIfNotRun, func(n *nodeConn) error {
		s, err = c.streamTo(ctx, n, session, desc, method, opts)
		return err
	})
	return s, err
}

// streamTo opens a stream on one node.
func (c *clusterConn) streamTo(ctx context.Context, n *nodeConn, session string, desc *grpc.StreamDesc, method string, opts []grpc.CallOption) (grpc.ClientStream, error) {
	conn := n.beginRequest()
	s, err := conn.NewStream(withNode(ctx, n), desc, method, opts...)
	if err != nil {
		n.endRequest()
		err = n.requestError(ctx, conn, err)
		c.noteAnswer(n, session, nil, err)
		return nil, err
	}
	context.AfterFunc(s.Context(), n.endRequest) //nolint:contextcheck // the stream's ends when it does
	return &clusterStream{ClientStream: s, cluster: c, node: n, ctx: ctx, conn: conn, session: session}, nil
}

// onlyIfNotRun is a value for the parameter again of try.
const onlyIfNotRun = false

// try calls ask for one node after the other, until one has accepted the call or none
// can. again says that the call may be repeated although it may have run.
func (c *clusterConn) try(ctx context.Context, session string, again bool, ask func(*nodeConn) error) error {
	began := time.Now()
	ran := false
	err := c.round(ctx, session, again, &ran, ask)
	if err == nil { // without the cost of a timer
		return nil
	}
	ctx, cancel := context.WithDeadline(ctx, began.Add(retryTimeout))
	defer cancel()
	for wait := minRetryWait; err != nil && retryable(err, again) && !c.givesUp(err, began); wait = min(2*wait, maxRetryWait) {
		if !sleep.For(ctx, wait) {
			return calls.AfterEarlierRuns(errNoNodeTook(ctx, err), ran)
		}
		err = c.round(ctx, session, again, &ran, ask)
	}
	return calls.AfterEarlierRuns(err, ran)
}

// round asks each node at most once. If none accepts the call, the error is the one that
// says most. ran is set when the call may have run on one of them.
func (c *clusterConn) round(ctx context.Context, session string, again bool, ran *bool, ask func(*nodeConn) error) (most error) {
	for n := range c.candidates(ctx, session) {
		err := ask(n)
		if err == nil || !retryable(err, again) || ctx.Err() != nil {
			return err
		}
		*ran = *ran || errdefs.MayHaveRun(err)
		if most == nil || weight(err) >= weight(most) {
			most = err
		}
	}
	return most
}

// weight orders the errors of nodes that haven't accepted a call by how much they say.
func weight(err error) int {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest say something about one node
	case errdefs.HostUnreachable:
		if isLocal(errdefs.Of(err)) {
			return 0
		}
		return 1
	case errdefs.NoQuorum:
		return 3
	}
	return 2
}

// givesUp reports whether a call isn't tried again after a round that has ended with err. That is
// so when there has been no majority for quorumWait since began. A client that was given one node
// also gives up when it reaches no node, just as the client of a host without a cluster does. If a
// node answers that it doesn't reach another, an election may be under way, and the call goes on.
func (c *clusterConn) givesUp(err error, began time.Time) bool {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest may pass
	case errdefs.NoQuorum:
		return time.Since(began) >= quorumWait
	case errdefs.HostUnreachable:
		return c.preferred != nil && (isLocal(errdefs.Of(err)) || time.Since(began) >= quorumWait)
	}
	return false
}

// retryable reports whether the call may succeed on another node, or later, and may be
// repeated. It may be repeated if it didn't run, or if again is set.
func retryable(err error, again bool) bool {
	if errors.Is(err, ErrClosed) {
		return false
	}
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest say what everybody would
	case errdefs.HostUnreachable, errdefs.Draining, errdefs.SessionMoved, errdefs.Fenced, errdefs.NodeRemoved, errdefs.NotLeader, errdefs.NoQuorum, errdefs.DiskFull:
		return again || !errdefs.MayHaveRun(err)
	}
	return false
}

// mayRepeat reports whether a request other than a call may be sent twice.
func mayRepeat(method string) bool {
	return policy.Of(method).GetRepeat() == snakepitv1.OperationPolicy_REPEAT_ALWAYS
}

// errNoNodeTook is the error of a call that no node accepted before ctx ended.
func errNoNodeTook(ctx context.Context, last error) error {
	e := *errdefs.Of(last)
	if cause := context.Cause(ctx); errors.Is(cause, context.Canceled) {
		e = *errdefs.Wrap(errdefs.Cancelled, last, "no node took the call meanwhile")
	} else if cause != nil {
		e = *errdefs.Wrap(errdefs.Deadline, last, "no node took the call in time")
	}
	e.MayHaveRun = errdefs.MayHaveRun(last)
	return &e
}

// noteAnswer records whether a node answers, and which node owns the session.
func (c *clusterConn) noteAnswer(n *nodeConn, session string, header metadata.MD, err error) {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest are answers
	case errdefs.HostUnreachable, errdefs.Draining, errdefs.NoQuorum, errdefs.Fenced, errdefs.NodeRemoved, errdefs.DiskFull:
		n.markDown() // it accepts no calls for now
		c.owners.forget(session, n)
	case errdefs.Deadline, errdefs.Cancelled:
		if isLocal(errdefs.Of(err)) { // the caller's time was up, and the node may be silent
			n.noteIgnored()
		} else {
			n.markUp()
		}
	default:
		n.markUp()
	}
	switch owner := header.Get(ownerHeader); {
	case session == "":
	case len(owner) > 0:
		if to, err := c.add(owner[0]); err == nil {
			c.owners.note(session, to)
		}
	case err == nil:
		c.owners.note(session, n)
	}
}

// ownerHeader names the node that owns a session.
const ownerHeader = "snakepit-owner"
