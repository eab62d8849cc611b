package client

import (
	"context"
	"crypto/rand"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// callIDs holds what a client has learned about call ids at Dial, and makes new ids.
type callIDs struct {
	wait      time.Duration // how long a call waits for the next host; zero: calls end with their host
	inCluster bool
	prefix    string
	last      atomic.Uint64
}

func (ids *callIDs) learn(st *snakepitv1.StatusResponse) {
	ids.wait = errdefs.Duration(st.GetResumeWaitUs())
	ids.inCluster = st.GetIsNode()
	ids.prefix = rand.Text()[:16] + "-"
}

// mayResume reports whether a call with these options can go on under the next host.
func (ids *callIDs) mayResume(o snakepit.CallOptions) bool {
	if ids.wait <= 0 || o.Input != nil {
		return false
	}
	return !ids.inCluster || !o.Idempotent // in a cluster, idempotent calls run elsewhere at once
}

// callRequest is one call, which may take several requests. After the loss of its host, the next
// request asks for the call by its id. That request runs nothing, so the call never runs twice.
type callRequest struct {
	snakepit.CallOptions
	calls.Resumer

	client    *Client
	tool      string
	args      arguments
	id        string
	resumable bool
	chunks    uint64 // how many chunks the caller has got
	run       uint64 // the run that has given them; zero: not known
}

func (c *Client) newRequest(tool string, args arguments, o snakepit.CallOptions) *callRequest {
	r := &callRequest{CallOptions: o, client: c, tool: tool, args: args, id: o.CallID}
	r.resumable = c.ids.mayResume(o)
	if r.resumable {
		r.Sent = time.Now()
		if r.id == "" && tool != snakepit.ResultTool {
			var digits [20]byte
			r.id = c.ids.prefix + string(strconv.AppendUint(digits[:0], c.ids.last.Add(1), 10))
		}
	}
	return r
}

// invocation describes the next request, which ctx bounds.
func (r *callRequest) invocation(ctx context.Context) *snakepitv1.Invocation {
	req := calls.FromOptions(r.tool, r.CallOptions)
	req.Metadata = tracing.Inject(ctx, req.Metadata)
	req.OtherNodes = r.client.nodes.Load() != nil
	req.Replica = r.client.offers.replicaName()
	req.CallID = r.id
	req.Resumable = r.resumable
	req.Skip = r.chunks
	if r.MayHaveBegun() {
		req = calls.Resumption(req)
	}
	inv := calls.ToWire(req)
	inv.ContentType = r.args.ContentType
	inv.Parent = parentOf(ctx)
	return withTimeout(ctx, inv)
}

// payload goes with invocation.
func (r *callRequest) payload() (first []byte, more [][]byte) {
	if !r.MayHaveBegun() {
		return r.args.Data, r.args.more
	}
	req := calls.Resumption(driver.Request{Tool: r.tool, Named: r.CallID != "", Payload: r.args.Data, MorePayload: r.args.more})
	return req.Payload, req.MorePayload
}

// resume decides what follows a request that has failed with err. It returns nil when it's time for the
// next request, and otherwise the error of the whole call.
func (r *callRequest) resume(ctx context.Context, err error) error {
	if !r.resumable || errors.Is(err, ErrClosed) {
		return calls.AfterEarlierRuns(err, r.MayHaveBegun())
	}
	step := r.Next(calls.Setback{Err: err, Wait: r.client.ids.wait, HasChunks: r.chunks > 0, MayReconnect: isLocal(errdefs.Of(err))})
	if step == calls.SendNow {
		return nil
	}
	left, hasDeadline := timeLeft(ctx)
	if step == calls.GiveUp || (hasDeadline && left <= 0) {
		return r.failure(err)
	}
	if !sleep.For(ctx, r.retryWait()) {
		return r.failure(errdefs.Ended(ctx, "while its host was away"))
	}
	return nil
}

// retryWait grows only in a cluster.
func (r *callRequest) retryWait() time.Duration {
	if !r.client.ids.inCluster {
		return minRetryWait
	}
	return r.Pause(minRetryWait, maxRetryWait)
}

// failure tells what has become of an id only to a caller that has chosen the id. A deadline isn't told,
// because host_unreachable is promised if no host has come in time.
func (r *callRequest) failure(err error) error {
	if r.CallID == "" {
		return r.Failure(err, errdefs.Cancelled)
	}
	return r.Failure(err, errdefs.Cancelled, errdefs.OutcomeUnknown, errdefs.Conflict)
}
