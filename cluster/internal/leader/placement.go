package leader

import snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"

// MaxPlaces is for how many sessions a node may ask for room at once.
const MaxPlaces = 10_000

// Place takes room for each session from the node that has most of it, never from the node
// that asks. Nodes without room for checkpoints come last.
func (l *Leader) Place(r *snakepitv1.PlaceRequest) *snakepitv1.PlaceResponse {
	pool := r.GetPool()
	pick := map[string]*snakepitv1.NodePlace{}
	candidates := l.candidates()
	response := &snakepitv1.PlaceResponse{}
	for range min(r.GetSessions(), MaxPlaces) {
		best := -1
		for i, c := range candidates {
			eligible := c.owner.Node != r.GetId() && c.pools[pool] > 0
			hasMostRoom := best < 0 || c.hasMoreRoom(candidates[best], pool)
			if eligible && hasMostRoom {
				best = i
			}
		}
		if best < 0 {
			break
		}
		to := candidates[best].owner
		candidates[best].pools[pool]--
		if pick[to.Node] == nil {
			pick[to.Node] = &snakepitv1.NodePlace{Id: to.Node, Incarnation: to.Incarnation}
			response.Places = append(response.Places, pick[to.Node])
		}
		pick[to.Node].Sessions++
	}
	l.reserve(pool, response.GetPlaces())
	return response
}

func (c candidate) hasMoreRoom(other candidate, pool string) bool {
	if c.storeFull != other.storeFull {
		return other.storeFull
	}
	return c.pools[pool] > other.pools[pool]
}

// fullStores lists the nodes that have no room for checkpoints. l.mu is held.
func (l *Leader) fullStores() (ids []string) {
	for id, w := range l.leases {
		if w.storeFull {
			ids = append(ids, id)
		}
	}
	return ids
}

// reserve keeps room from being given out twice before its node renews its lease.
func (l *Leader) reserve(pool string, places []*snakepitv1.NodePlace) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range places {
		if w := l.leases[p.GetId()]; w != nil && w.incarnation == p.GetIncarnation() && w.pools != nil {
			w.pools[pool] -= min(w.pools[pool], p.GetSessions())
		}
	}
}
