package activity

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/names"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

type (
	object = map[string]any
	serve  = func(http.ResponseWriter, *http.Request) error
)

// Routes lists the survey's routes. Calls, errors and logs are for operators, since they quote what callers have sent.
func (s Survey) Routes() []web.Route {
	return []web.Route{
		{Pattern: "GET /v1/nodes", Role: access.Read, Serve: s.listNodes},
		{Pattern: "GET /v1/activity/workers", Role: access.Read, Serve: s.listWorkers},
		{Pattern: "GET /v1/activity/tools", Role: access.Read, Serve: s.listTools},
		{Pattern: "GET /v1/activity/calls", Role: access.Operate, Serve: s.listCalls},
		{Pattern: "GET /v1/activity/errors", Role: access.Operate, Serve: s.listEntries("errors")},
		{Pattern: "GET /v1/activity/logs", Role: access.Operate, Serve: s.listEntries("logs")},
		{Pattern: "GET /v1/nodes/{node}/workers/{worker}/stacks", Role: access.Operate, Serve: s.readStacks},
		{Pattern: "POST /v1/nodes/{node}/workers/{worker}/drain", Role: access.Operate, Serve: s.endWorker("drain", "DrainWorker")},
		{Pattern: "POST /v1/nodes/{node}/workers/{worker}/kill", Role: access.Operate, Serve: s.endWorker("kill", "KillWorker")},
	}
}

func (s Survey) listNodes(w http.ResponseWriter, _ *http.Request) error {
	return web.WriteJSON(w, object{"nodes": s.nodes()})
}

func (s Survey) listWorkers(w http.ResponseWriter, r *http.Request) error {
	all, missing := s.readAll(r.Context(), readRequest(r, "workers"))
	return web.WriteJSON(w, object{"workers": inJSON(all.GetWorkers()), "missing": missing})
}

func (s Survey) listTools(w http.ResponseWriter, r *http.Request) error {
	all, missing := s.readAll(r.Context(), readRequest(r, "tools"))
	return web.WriteJSON(w, object{"tools": figuresOf(all.GetTools()), "missing": missing})
}

func (s Survey) listEntries(list string) serve {
	return func(w http.ResponseWriter, r *http.Request) error {
		req := readRequest(r, list)
		req.Search, req.Level = strings.ToValidUTF8(r.URL.Query().Get("search"), "?"), r.URL.Query().Get("level")
		if req.GetLevel() != "" && hclog.LevelFromString(req.GetLevel()) == hclog.NoLevel {
			return web.Refusal(http.StatusBadRequest, "the level must be debug, info, warn or error")
		}
		all, missing := s.readAll(r.Context(), req)
		entries := all.GetEntries()
		slices.SortStableFunc(entries, func(a, b *snakepitv1.ActivityEntry) int { return b.GetAt().AsTime().Compare(a.GetAt().AsTime()) })
		return web.WriteJSON(w, object{"entries": inJSON(entries[:min(len(entries), maxEntries)]), "missing": missing})
	}
}

func (s Survey) readStacks(w http.ResponseWriter, r *http.Request) error {
	all, err := s.command(r.Context(), r.PathValue("node"), commandRequest(r, "stacks"))
	if err != nil {
		return err
	}
	return web.WriteJSON(w, object{"stacks": inJSON(all)})
}

// endWorker serves a command, which the audit log has under the name action.
func (s Survey) endWorker(command, action string) serve {
	return func(w http.ResponseWriter, r *http.Request) error {
		req := commandRequest(r, command)
		_, err := s.command(r.Context(), r.PathValue("node"), req)
		s.Audit(r.Context(), action, rpc.Target{Node: names.Abridge(r.PathValue("node"), maxName), Worker: req.GetWorker()}, err)
		if err != nil {
			return err
		}
		return web.WriteJSON(w, object{})
	}
}

func readRequest(r *http.Request, list string) *snakepitv1.ActivityReadRequest {
	return &snakepitv1.ActivityReadRequest{List: list, Pools: poolsOf(r.Context())}
}

func commandRequest(r *http.Request, command string) *snakepitv1.ActivityCommandRequest {
	return &snakepitv1.ActivityCommandRequest{Command: command, Worker: names.Abridge(r.PathValue("worker"), maxName), Pools: poolsOf(r.Context())}
}

// poolsOf returns the pools that a request's principal is narrowed to; nil: it may use all.
func poolsOf(ctx context.Context) []string {
	if p := access.Of(ctx); !p.HasPool("") {
		return p.Pools
	}
	return nil
}

// jsonMessage is a message in the form that the other routes give it.
type jsonMessage struct{ proto.Message }

func (m jsonMessage) MarshalJSON() ([]byte, error) {
	return protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal(m.Message)
}

func inJSON[M proto.Message](messages []M) []json.Marshaler {
	all := make([]json.Marshaler, len(messages))
	for i, m := range messages {
		all[i] = jsonMessage{m}
	}
	return all
}
