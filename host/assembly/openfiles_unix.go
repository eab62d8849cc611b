//go:build unix

package assembly

import (
	"math"

	"golang.org/x/sys/unix"
)

// maxOpenFiles is how many descriptors this process may have; zero: there's no limit. Go has
// raised the soft limit to the hard one, and gives the programs that it starts the former one.
func maxOpenFiles() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil || uint64(limit.Cur) >= math.MaxInt32 { //nolint:unconvert // it's signed on some systems
		return 0
	}
	return int(limit.Cur)
}
