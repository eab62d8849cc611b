package assembly

import "github.com/snakepit-go/snakepit/internal/putbuffer"

// Put is embed.Host.Put, which has its description.
func (h *Host) Put(buffer any) (value any, release func(), err error) {
	return h.buffers.Put(buffer, h.bufferRoute())
}

func (h *Host) bufferRoute() putbuffer.Route {
	if h.node != nil {
		return putbuffer.Copy
	}
	if h.set.host.Isolation != "pidns" {
		return putbuffer.Proc
	}
	var pools []string
	for _, p := range h.Status().Pools {
		pools = append(pools, p.Name)
	}
	var workers []putbuffer.Worker
	for _, w := range h.Workers("") {
		workers = append(workers, putbuffer.Worker{Pool: w.Pool, Runtime: w.Runtime, BufferScope: w.BufferScope})
	}
	return putbuffer.RouteTo(pools, workers)
}
