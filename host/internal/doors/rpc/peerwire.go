package rpc

import (
	"context"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func peerCallOf(f driver.Forwarded) *snakepitv1.PeerCall {
	// This node tells the caller to try others. The node that gets the call has no such caller.
	f.OtherNodes = false
	return &snakepitv1.PeerCall{
		Invocation: calls.ToWire(f.Request),
		Stream:     f.Stream, Input: f.Input, Id: f.ID, From: f.From, Epoch: f.Epoch,
		Ancestors: stringIDs(f.Ancestors), Callers: callersToWire(f.Callers), Digest: f.Digest, Identity: &f.Identity,
		Job: string(f.Job),
	}
}

func forwardedOf(w *snakepitv1.PeerCall, payload []byte) driver.Forwarded {
	r := calls.FromWire(w.GetInvocation(), payload)
	r.Stream, r.Input = w.GetStream(), w.GetInput()
	r.Job = driver.JobAction(w.GetJob())
	r.Identity = identity.Unknown
	if w != nil && w.Identity != nil {
		r.Identity = w.GetIdentity()
	}
	return driver.Forwarded{
		Request: r,
		ID:      w.GetId(), From: w.GetFrom(), Epoch: w.GetEpoch(), Ancestors: sessionIDs(w.GetAncestors()),
		Callers: callersFrom(w.GetCallers()), Digest: w.GetDigest(),
	}
}

func peerPlaceOf(p driver.Place) *snakepitv1.PeerPlace {
	return &snakepitv1.PeerPlace{Node: p.Node, Worker: string(p.Worker), Epoch: p.Epoch, Home: p.Home, Run: p.Run}
}

func placeOf(w *snakepitv1.PeerPlace) driver.Place {
	return driver.Place{Node: w.GetNode(), Worker: driver.WorkerID(w.GetWorker()), Epoch: w.GetEpoch(), Home: w.GetHome(), Run: w.GetRun()}
}

// peerInvocationOf is a host tool's call; ctx has the calls that it's nested in.
func peerInvocationOf(ctx context.Context, inv driver.Invocation) *snakepitv1.PeerInvocation {
	return &snakepitv1.PeerInvocation{
		Id: inv.ID, Tool: inv.Tool, Session: string(inv.Session), Epoch: inv.Epoch, Metadata: inv.Metadata,
		Ancestors: stringIDs(host.Ancestors(ctx)), Callers: callersToWire(host.Callers(ctx)), Replica: identity.ReplicaOf(ctx),
	}
}

// invocationFrom is a host tool's call by a worker of another node. Its deadline is the
// request's.
func invocationFrom(w *snakepitv1.PeerInvocation, payload []byte) driver.Invocation {
	return driver.Invocation{
		ID: w.GetId(), Tool: w.GetTool(), Payload: payload, Session: driver.SessionID(w.GetSession()), Epoch: w.GetEpoch(),
		Metadata: w.GetMetadata(),
	}
}

func progressToWire(p *driver.Progress) *snakepitv1.Progress {
	return &snakepitv1.Progress{Done: p.Done, Total: p.Total, Message: p.Message}
}

func stringIDs(ids []driver.SessionID) (all []string) {
	for _, id := range ids {
		all = append(all, string(id))
	}
	return all
}

func sessionIDs(all []string) (ids []driver.SessionID) {
	for _, id := range all {
		ids = append(ids, driver.SessionID(id))
	}
	return ids
}

func callersToWire(calls []driver.RunningCall) (all []*snakepitv1.PeerCaller) {
	for _, c := range calls {
		all = append(all, &snakepitv1.PeerCaller{Worker: string(c.Worker), Call: c.ID})
	}
	return all
}

func callersFrom(calls []*snakepitv1.PeerCaller) (all []driver.RunningCall) {
	for _, c := range calls {
		all = append(all, driver.RunningCall{Worker: driver.WorkerID(c.GetWorker()), ID: c.GetCall()})
	}
	return all
}
