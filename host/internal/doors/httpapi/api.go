package httpapi

import (
	"context"
	"net/http"
	"slices"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/crashes"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/jsontool"
)

// API serves one host.
type API struct {
	Engine   *host.Host
	RPC      *rpc.Server
	Version  string
	CrashDir string
}

// Routes lists the API's routes.
func (a API) Routes() []web.Route {
	return append(a.methodRoutes(), []web.Route{
		{Pattern: "POST /v1/tools/{tool}", Role: access.Call, Streams: true, Serve: a.call},
		{Pattern: "POST /v1/pools/{pool}/tools/{tool}", Role: access.Call, Streams: true, Serve: a.call},
		{Pattern: "GET /v1/tools/{tool}", Role: access.Call, Streams: true, Serve: a.call},
		{Pattern: "GET /v1/pools/{pool}/tools/{tool}", Role: access.Call, Streams: true, Serve: a.call},
		// The tool decides which methods a refusal names.
		{Pattern: "/v1/tools/{tool}", Role: access.Call, Streams: true, Serve: a.call},
		{Pattern: "/v1/pools/{pool}/tools/{tool}", Role: access.Call, Streams: true, Serve: a.call},
		{Pattern: "GET /v1/results/{id}", Role: access.Call, Serve: a.fetchResult},
		{Pattern: "POST /v1/jobs", Role: access.Call, Serve: a.submitJob},
		{Pattern: "GET /v1/jobs", Role: access.Call, Serve: a.listJobs},
		{Pattern: "DELETE /v1/jobs", Role: access.Call, Serve: a.changeJobs(jobwire.CancelAll)},
		{Pattern: "POST /v1/jobs/retry", Role: access.Call, Serve: a.changeJobs(jobwire.RetryAll)},
		{Pattern: "POST /v1/jobs/delete", Role: access.Call, Serve: a.changeJobs(jobwire.DeleteAll)},
		{Pattern: "DELETE /v1/jobs/{id}/record", Role: access.Call, Serve: a.deleteJob},
		{Pattern: "GET /v1/jobs/{id}/record", Role: access.Call, Serve: a.getRecord},
		{Pattern: "POST /v1/jobs/{id}/retry", Role: access.Call, Serve: a.retryJob},
		{Pattern: "POST /v1/jobs/{id}/run", Role: access.Call, Serve: a.runJob},
		{Pattern: "GET /v1/jobs/{id}", Role: access.Call, Serve: a.getJob},
		{Pattern: "DELETE /v1/jobs/{id}", Role: access.Call, Serve: a.cancelJob},
		{Pattern: "DELETE /v1/jobs/{id}/with-needs", Role: access.Call, Serve: a.cancelWithNeeds},
		{Pattern: "GET /v1/tools", Role: access.Any, Serve: a.listTools},
		{Pattern: "GET /openapi.json", Role: access.Any, Serve: a.openAPI},
		{Pattern: "GET /v1/crashes", Role: access.Operate, Serve: a.listCrashes},
	}...)
}

// Tools lists the tools that the principal of ctx may see, and that one request can call.
func (a API) Tools(ctx context.Context) ([]driver.OfferedTool, error) {
	isHidden := func(t driver.OfferedTool) bool { return !access.Of(ctx).Sees(t) || !jsontool.Callable(t.Tool) }
	return slices.DeleteFunc(a.Engine.Tools(""), isHidden), nil
}

// StartingPools names the pools of the principal of ctx whose tools aren't known yet.
func (a API) StartingPools(ctx context.Context) []string {
	return slices.DeleteFunc(a.Engine.StartingPools(), func(pool string) bool { return !access.Of(ctx).HasPool(pool) })
}

// Run makes a call for the principal of ctx, and passes each of its messages on.
func (a API) Run(ctx context.Context, r driver.Request, each func(driver.Message) error) (err error) {
	p := access.Of(ctx)
	defer func() { err = p.Redact(ctx, err) }()
	c, err := a.open(ctx, r)
	if err != nil {
		return err
	}
	defer c.Close()
	return calls.ReadEach(ctx, c, each)
}

func (a API) open(ctx context.Context, r driver.Request) (*host.Call, error) {
	if err := access.Of(ctx).AdmitFrom(ctx, &r, a.Engine.Tools); err != nil {
		return nil, err
	}
	return a.Engine.Open(ctx, r)
}

// CloseSession ends a session of the principal of ctx.
func (a API) CloseSession(ctx context.Context, id string) error {
	return a.Engine.CloseSession(ctx, driver.SessionID(access.Of(ctx).Own(id)))
}

func (a API) listCrashes(w http.ResponseWriter, r *http.Request) error {
	all, err := crashes.Read(a.CrashDir)
	if err != nil {
		return err
	}
	visible := slices.DeleteFunc(all, func(c crashes.Report) bool { return !access.Of(r.Context()).HasPool(c.Pool) })
	return web.WriteJSON(w, object{"crashes": visible})
}
