package assembly

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/doors/httpapi"
	"github.com/snakepit-go/snakepit/host/internal/doors/page"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/crashes"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// URL returns the address of the listener of the knob http_listen; empty: there is none.
func (h *Host) URL() string { return h.web.URL() }

// PageURL is embed.Host.PageURL, which has its description.
func (h *Host) PageURL() string { return h.web.PageURL() }

func webConfig(c *config.Config) web.Config {
	cfg := web.Config{Address: c.HTTPAddress(), OwnAuthority: c.HTTPTLSAuto, Plain: c.HTTPPlain, Hosts: c.HTTPHosts}
	cfg.Cert, cfg.Key, cfg.ClientCA = c.HTTPFiles()
	return cfg
}

// CheckHTTPKnobs fails for knobs of http_listen with which a host starts on no machine. It reads no file.
func CheckHTTPKnobs(c *config.Config) error { return webConfig(c).CheckKnobs() }

func (h *Host) openHTTP(ctx context.Context) (err error) {
	if h.set.host.HTTPListen == "" {
		return nil
	}
	if err := h.openPort(); err != nil {
		return err
	}
	cfg := webConfig(h.set.loaded)
	cfg.Dir, cfg.Tokens, cfg.MaxConnections = h.dirs.Data(), h.dirs.InData(access.Folder), h.applied.httpConnections()
	records := func() replicated.RecordStore { return h.registry.Records() } // The registry opens after the listener.
	cfg.Edge, cfg.AwaitsSeed = h.set.edgeConfig(h.http.port, records), h.set.host.ClusterListen != ""
	h.web, err = web.Listen(ctx, cfg, h.logger.Named("http"))
	return err
}

// openHTTPAuthority gives the nodes that have the key of their cluster's authority one authority for http_tls_auto. Clients
// reach them all at one address.
func (h *Host) openHTTPAuthority() error {
	if h.web == nil || h.node == nil {
		return nil
	}
	return h.web.OpenAuthority(h.node.SharedSeed())
}

// serveHTTP answers until ctx ends, or until the last connection has ended after an upgrade.
func (h *Host) serveHTTP(ctx context.Context) {
	if h.web == nil {
		return
	}
	var parts sync.WaitGroup
	defer parts.Wait()
	defer h.http.end()
	var predecessors sync.WaitGroup
	defer predecessors.Wait()
	if port := h.http.port; port != nil {
		ctx = carry.With(ctx, port.Carrier)
	}
	predecessors.Go(func() { h.http.servePredecessors(ctx, h.complete) })
	routes, background := h.httpRoutes()
	for _, run := range background {
		parts.Go(func() { run(ctx) })
	}
	if err := h.web.Serve(ctx, routes); err != nil {
		h.logger.Error("the listener of http_listen has ended; other calls go on", "error", err)
	}
}

// httpRoutes returns all routes, and the functions that must run while they are served.
func (h *Host) httpRoutes() (routes []web.Route, background []func(context.Context)) {
	api := httpapi.API{Engine: h.engine, RPC: h.newAPI(), Version: h.record.Version, CrashDir: h.dirs.InData(crashes.Folder)}
	mcp := h.newMCP(api)
	if port := h.http.port; port != nil {
		mcp.Inherit(port.Engine.MCP)
		h.http.mcpSessions.Store(new(mcp.Sessions))
	}
	h.http.eraseMCP.Store(new(mcp.Erase))
	routes = append(api.Routes(), web.Route{Pattern: "/mcp", Role: access.Call, Serve: mcp.Serve})
	grpc, methods := api.RPC.HTTP()
	for _, method := range methods {
		routes = append(routes, web.Route{Pattern: "POST " + method, Role: rpc.RoleOf(method), Streams: true, Serve: web.Handle(grpc)})
	}
	for i, route := range routes {
		routes[i].Serve = func(w http.ResponseWriter, r *http.Request) error {
			select {
			case <-h.engine.Seated():
				return route.Serve(w, r)
			case <-r.Context().Done():
				e := errdefs.Ended(r.Context(), "while the host started")
				e.Origin = errdefs.OriginPort
				return e
			}
		}
	}
	view := &page.Page{Engine: h.engine}
	return slices.Concat(routes, view.Routes(), h.survey().Routes(), web.Monitoring(h.telemetry.Handler(), h.health.readiness)), []func(context.Context){mcp.Run, view.Run}
}
