package rpc

import (
	"context"
	"strings"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// withheld stands for a text that may quote an exception, a traceback or a build's output. Only operators read those,
// although the role read shows the status and the deploys.
const withheld = "(the role operate shows the text)"

// withholdFrom takes those texts out of an answer, unless its reader is an operator.
func withholdFrom(ctx context.Context, answer any) {
	if access.Of(ctx).Has(access.Operate) {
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
			if quotesException(e) {
				withhold(&e.Detail)
			}
		}
	}
	var warnings []string
	for _, warning := range st.GetWarnings() {
		for _, n := range st.GetDeployed().GetNodes() {
			if before, quotes := strings.CutSuffix(warning, n.GetError()); quotes && n.GetError() != "" {
				warning = before + withheld
			}
		}
		warnings = append(warnings, warning)
	}
	st.Warnings = warnings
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

func quotesException(e *snakepitv1.Event) bool {
	kind, reason := e.GetKind(), e.GetReason()
	isOfCode := reason == string(errdefs.StartFailed) || reason == string(errdefs.PythonException)
	return isOfCode || kind == string(events.WorkerTainted) || kind == string(events.ReloadFailed) || strings.Contains(e.GetDetail(), string(errdefs.StartFailed)+": ")
}

func withhold(text *string) {
	if *text != "" {
		*text = withheld
	}
}
