package host

// StartingPools names the pools whose tools [Host.Tools] doesn't list yet, because their first worker is
// still starting. It leaves out a pool that can't start, and one whose tools another node offers.
func (h *Host) StartingPools() (names []string) {
	for _, p := range h.pools.Serving() {
		if p.Tools() == nil && p.MayServe() && len(h.Tools(p.Name())) == 0 {
			names = append(names, p.Name())
		}
	}
	return names
}
