//go:build !linux

package confined

// addDescriptors adds nothing here: only Linux has a sandbox.
func (h *holdings) addDescriptors(int) {}

func deviceOf(_, _ int64) uint64 { return 0 }
