package assembly

import (
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/putbuffer"
)

// Put is embed.Host.Put, which has its description.
func (h *Host) Put(buffer any) (value any, release func(), err error) {
	return h.buffers.Put(buffer, bufferRoute(h.engine, h.node != nil, h.set.host.Isolation))
}

func bufferRoute(engine *host.Host, isNode bool, isolation string) putbuffer.Route {
	if isNode {
		return putbuffer.Copy
	}
	if isolation != "pidns" {
		return putbuffer.Proc
	}
	var pools []string
	for _, p := range engine.Status().Pools {
		pools = append(pools, p.Name)
	}
	var workers []putbuffer.Worker
	for _, w := range engine.Workers("") {
		workers = append(workers, putbuffer.Worker{Pool: w.Pool, Runtime: w.Runtime, BufferScope: w.BufferScope})
	}
	return putbuffer.RouteTo(pools, workers)
}
