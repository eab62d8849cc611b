package web

import (
	"context"
	"net/http"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const metricsPattern = "GET /metrics"

// Monitoring returns the routes of metrics and health checks. The function health fails unless a part
// of the host is well. The part is "live" for /livez, "" for /readyz, and NAME for /readyz/NAME. For an
// unknown part, health fails with pool_not_found.
func Monitoring(metrics http.Handler, health func(ctx context.Context, part string) error) []Route {
	routes := []Route{{Pattern: metricsPattern, Role: access.Read, Serve: Handle(metrics)}}
	for pattern, part := range map[string]string{"GET /livez": "live", "GET /readyz": "", "GET /readyz/{part...}": ""} {
		routes = append(routes, Route{Pattern: pattern, Role: access.Read, OpenOnLoopback: true, Serve: func(w http.ResponseWriter, r *http.Request) error {
			writeHealth(w, health(r.Context(), part+r.PathValue("part")))
			return nil
		}})
	}
	return routes
}

// explainScrape tells a scraper that is refused for its token how to get the metrics.
func explainScrape(route Route, err error) error {
	if route.Pattern != metricsPattern || errdefs.ReasonOf(err) != errdefs.Unauthenticated {
		return err
	}
	e := *errdefs.Of(err)
	e.Hint = "send a token of `snakepit token create NAME --role read`; or scrape the port of health_listen, with the knob health_metrics"
	return &e
}

func writeHealth(w http.ResponseWriter, err error) {
	switch {
	case err == nil:
		Write(w, "text/plain; charset=utf-8", []byte("ok\n"))
	case errdefs.ReasonOf(err) == errdefs.PoolNotFound:
		http.Error(w, err.Error(), http.StatusNotFound)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}
