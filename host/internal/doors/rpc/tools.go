package rpc

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// ListTools implements snakepitv1.HostServer.
func (a *api) ListTools(ctx context.Context, req *snakepitv1.ListToolsRequest) (*snakepitv1.ListToolsResponse, error) {
	if req.GetForCall() != nil {
		if err := a.awaitTool(ctx, req); err != nil {
			return nil, err
		}
	}
	resp := &snakepitv1.ListToolsResponse{}
	for _, t := range a.engine.Tools(req.GetPool()) {
		if !access.Of(ctx).Sees(t) {
			continue
		}
		resp.Tools = append(resp.Tools, &snakepitv1.OfferedTool{Tool: protoTool(t.Tool), Pool: t.Pool, Exposed: t.Exposed, Override: t.Override})
	}
	return resp, nil
}

// admittedAs is the method whose rules let a request in. A list that may wait holds its place as a call does.
func admittedAs(method string, req any) string {
	if list, ok := req.(*snakepitv1.ListToolsRequest); ok && list.GetForCall() != nil {
		return snakepitv1.Host_Call_FullMethodName
	}
	return method
}

// awaitTool waits for the pool of the call that a list is for. It returns only what has gone wrong with
// that pool's start. The call itself reports the rest.
func (a *api) awaitTool(ctx context.Context, req *snakepitv1.ListToolsRequest) error {
	r := calls.FromWire(req.GetForCall(), nil)
	r.Stream = req.GetForStream()
	mayCall := access.Of(ctx).AdmitFrom(ctx, &r, a.engine.Tools) == nil && r.Validate() == nil
	isNamed := func(t driver.OfferedTool) bool { return t.Name == r.Tool }
	// Every token may ask for results, which are in no pool.
	if !mayCall || !calls.OpOf(&r).MayRun() || slices.ContainsFunc(a.engine.Tools(r.Pool), isNamed) {
		return nil
	}
	ctx, cancel := bounded(ctx, req.GetForCall())
	defer cancel()
	_, err := a.engine.FindTool(ctx, r)
	reason := errdefs.ReasonOf(err)
	if err == nil || reason == errdefs.ToolNotFound || reason == errdefs.PoolNotFound {
		return nil
	}
	return errdefs.Locate(err, errdefs.Where{Pool: r.Pool, Session: string(r.Session), Tool: names.Cut(r.Tool)})
}
