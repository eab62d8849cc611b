package assembly

import (
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/host/internal/doors/activity"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// hasPage reports whether a web page can show this host: its own, or that of another node.
func (h *Host) hasPage() bool { return h.set.host.HTTPListen != "" || h.set.host.ClusterListen != "" }

// keepRecentLog copies the log to the page's journal. It must run before any part has the logger.
func (h *Host) keepRecentLog() {
	if h.hasPage() {
		h.activity.Journal.Redact = h.logPolicy.RedactField
		h.logger = h.activity.Journal.Tee(h.logger)
	}
}

func (h *Host) registerPeerServices(r grpc.ServiceRegistrar) {
	h.set.deployed.store.RegisterBundles(r)
	snakepitv1.RegisterActivityServer(r, &h.activity)
	snakepitv1.RegisterMemoryServer(r, &h.memory.server)
}

func (h *Host) activityRoutes() []web.Route {
	survey := activity.Survey{Own: &h.activity, Name: h.record.Node, Audit: h.audit}
	if h.node != nil {
		survey.Cluster = h.node.ClusterView()
	}
	return survey.Routes()
}
