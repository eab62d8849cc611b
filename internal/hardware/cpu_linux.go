package hardware

import (
	"cmp"
	"context"
	"os"
	"runtime"
)

func detectCPU(context.Context) CPU {
	text, _ := os.ReadFile("/proc/cpuinfo") // without the file, the values come from Go's runtime
	c := parseCPUInfo(string(text))
	c.Usable = runtime.NumCPU()
	c.Threads = cmp.Or(c.Threads, c.Usable)
	c.Cores = cmp.Or(c.Cores, c.Usable)
	c.Model = cmp.Or(c.Model, runtime.GOARCH)
	text, _ = os.ReadFile("/proc/meminfo") // without the file, the memory is zero
	c.MemoryTotal, c.MemoryAvailable = parseMemInfo(string(text))
	return c
}
