package assembly

import "github.com/snakepit-go/snakepit/host/internal/doors/web"

// Routes are all that the HTTP listener has.
func (h *Host) Routes() []web.Route {
	routes, _ := h.httpRoutes()
	return append(routes, h.web.Routes()...)
}
