//go:build !linux

package confined

import "time"

// exactCPUTime returns zero here: only Linux has a sandbox.
func exactCPUTime(int) time.Duration { return 0 }
