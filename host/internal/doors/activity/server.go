package activity

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/stacks"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// maxEntries is the most errors or lines that one answer has. A search reaches the older ones.
const maxEntries = 200

// Server answers for one node.
type Server struct {
	snakepitv1.UnimplementedActivityServer

	Journal Journal

	calls  *calllog.Log // set before engine
	engine atomic.Pointer[host.Host]
}

// Bind gives the server its engine and its record of calls. Other nodes can ask before the engine exists, and are refused.
func (s *Server) Bind(engine *host.Host, calls *calllog.Log) {
	s.calls = calls
	s.engine.Store(engine)
}

// Read implements snakepitv1.ActivityServer.
func (s *Server) Read(_ context.Context, req *snakepitv1.ActivityReadRequest) (*snakepitv1.ActivityReadResponse, error) {
	engine := s.engine.Load()
	if engine == nil {
		return nil, errdefs.ToStatus(errStarting())
	}
	resp := &snakepitv1.ActivityReadResponse{}
	mayRead := func(pool string) bool { return allows(req.GetPools(), pool) }
	switch req.GetList() {
	case "workers":
		for _, w := range engine.Workers("") {
			resp.Workers = append(resp.Workers, workerToWire(w))
		}
	case "tools":
		resp.Tools = toolsOf(engine, req)
	case "calls":
		resp.Calls = s.calls.Find(req.GetCalls(), mayRead)
	case "errors":
		for _, r := range s.calls.Find(&calllog.Query{Kind: calllog.Failed, Search: req.GetSearch()}, mayRead).GetCalls() {
			resp.Entries = append(resp.Entries, failureToEntry(r))
		}
	case "logs":
		least := hclog.LevelFromString(req.GetLevel())
		resp.Entries = newest(slices.DeleteFunc(s.Journal.recentLines(), func(e *entry) bool { return e.level < least }), req)
	default:
		return nil, errdefs.ToStatus(errdefs.New(errdefs.Unimplemented, "there is no list %q", req.GetList()))
	}
	return resp, nil
}

// Command implements snakepitv1.ActivityServer.
func (s *Server) Command(ctx context.Context, req *snakepitv1.ActivityCommandRequest) (*snakepitv1.ActivityCommandResponse, error) {
	all, err := s.run(ctx, req)
	return &snakepitv1.ActivityCommandResponse{Stacks: all}, errdefs.ToStatus(err)
}

func (s *Server) run(ctx context.Context, req *snakepitv1.ActivityCommandRequest) ([]*snakepitv1.Stack, error) {
	engine, id := s.engine.Load(), driver.WorkerID(req.GetWorker())
	if engine == nil {
		return nil, errStarting()
	}
	if !allows(req.GetPools(), poolOf(engine, id)) {
		return nil, errdefs.New(errdefs.PermissionDenied, "the token is narrowed to other pools")
	}
	switch req.GetCommand() {
	case "drain":
		return nil, engine.DrainWorker(ctx, id)
	case "kill":
		return nil, engine.KillWorker(ctx, id)
	case "stacks":
		all, err := engine.Stacks(ctx, id, 0)
		return stacks.ToWire(all).GetStacks(), err
	}
	return nil, errdefs.New(errdefs.Unimplemented, "there is no command %q", req.GetCommand())
}

func errStarting() error { return errdefs.New(errdefs.HostUnreachable, "the node is starting") }

// allows is access.Principal.HasPool for the pools of a token that another node may have checked.
func allows(pools []string, pool string) bool { return len(pools) == 0 || slices.Contains(pools, pool) }

func poolOf(engine *host.Host, id driver.WorkerID) string {
	for _, w := range engine.Workers("") {
		if w.ID == id {
			return w.Pool
		}
	}
	return ""
}

func toolsOf(engine *host.Host, req *snakepitv1.ActivityReadRequest) (all []*snakepitv1.ActivityTool) {
	for pool, tools := range engine.ToolCalls() {
		for name, totals := range tools {
			if allows(req.GetPools(), pool) {
				all = append(all, toolToWire(pool, name, totals))
			}
		}
	}
	return all
}

// newest returns the last entries that fit the request's pools and search, newest first.
func newest(all []*entry, req *snakepitv1.ActivityReadRequest) (found []*snakepitv1.ActivityEntry) {
	for _, e := range slices.Backward(all) {
		if len(found) < maxEntries && allows(req.GetPools(), e.Pool) && e.fits(req.GetSearch()) {
			found = append(found, entryToWire(e))
		}
	}
	return found
}

// fits reports whether a line has all words of a search. A search that ends with a space is one phrase instead. Each field
// ends with a space too, so "job=a " doesn't find job=ab.
func (e *entry) fits(search string) bool {
	if strings.HasSuffix(search, " ") {
		return strings.Contains(strings.ToLower(e.message+" "+e.detail+" "), strings.ToLower(search))
	}
	return names.HasWords(search, e.Pool, e.Worker, e.message, e.detail)
}
