package rpc

import (
	"context"

	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// withheld stands for a text that may quote an exception, a traceback or a build's output. Only operators read those,
// although the role read shows the status and the deploys.
const withheld = "(the role operate shows the text)"

// withholdFrom takes those texts out of an answer, unless its reader may read them.
func withholdFrom(ctx context.Context, answer any) {
	if access.Of(ctx).ReadsTexts() {
		return
	}
	switch a := answer.(type) {
	case *snakepitv1.StatusResponse:
		withholdInStatus(a)
	case *snakepitv1.ListDeploysResponse:
		withholdInDeploys(a.GetState())
	}
}

func withholdInStatus(st *snakepitv1.StatusResponse) {
	for _, p := range st.GetPools() {
		withhold(&p.LastStartError)
		for _, e := range p.GetEvents() {
			if !hasPublicDetail(e) {
				withhold(&e.Detail)
			}
		}
	}
	withholdInDeploys(st.GetDeployed())
}

func withholdInDeploys(state *snakepitv1.DeployState) {
	for _, v := range state.GetVersions() {
		withhold(&v.Error)
		for i := range v.GetWarnings() {
			withhold(&v.Warnings[i])
		}
	}
	for _, n := range state.GetNodes() {
		withhold(&n.Error)
	}
}

// hasPublicDetail lists the events whose details quote no error of the author's code. A new kind is withheld until it's listed.
func hasPublicDetail(e *snakepitv1.Event) bool {
	switch events.Kind(e.GetKind()) { //nolint:exhaustive // the others are withheld
	case events.WorkerDied, events.WorkerKilled, events.WorkerHung:
		return e.GetReason() == string(errdefs.WorkerCrashed) || e.GetReason() == string(errdefs.WorkerHung)
	case events.WorkerRecycled, events.PoolGrown, events.PoolShrunk, events.PoolReloaded, events.QueueFull, events.CallRetried,
		events.BreakerHalfOpen, events.BreakerClosed:
		return true
	}
	return false
}

func withhold(text *string) {
	if *text != "" {
		*text = withheld
	}
}
