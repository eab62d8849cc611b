//go:build !linux

package confined

import "github.com/snakepit-go/snakepit/plugin/proc"

// unlinkedBytes is zero here: only Linux has a sandbox.
func unlinkedBytes([]proc.Stat) int64 { return 0 }
