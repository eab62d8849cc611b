package assembly

import (
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/host/internal/doors/activity"
	"github.com/snakepit-go/snakepit/internal/calllog"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// hasPage reports whether a web page can show this host: its own, or that of another node.
func (s *settings) hasPage() bool { return s.host.HTTPListen != "" || s.host.ClusterListen != "" }

func (h *Host) registerPeerServices(r grpc.ServiceRegistrar) {
	h.set.deployed.store.RegisterBundles(r)
	snakepitv1.RegisterActivityServer(r, &h.activity)
	snakepitv1.RegisterMemoryServer(r, &h.memory.server)
}

func (h *Host) openCallLog() {
	h.callLog = calllog.Open(calllog.Config{Path: h.dirs.InData(calllog.File), Redact: h.logPolicy.RedactField, Logger: h.logger})
}

func (h *Host) survey() activity.Survey {
	survey := activity.Survey{Own: &h.activity, Name: h.record.Node, Audit: h.audit.record}
	if h.node != nil {
		survey.Cluster = h.node.ClusterView()
	}
	return survey
}
