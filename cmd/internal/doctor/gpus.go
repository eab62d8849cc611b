package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/hardware"
)

// gpus places the workers of all pools on the devices by the host's rules, the largest demand first.
func (d Doctor) gpus(ctx context.Context) {
	h, _ := d.Hardware(ctx) // after an error, only the environment names devices
	pools := slices.SortedStableFunc(slices.Values(d.Pools), func(a, b assembly.PoolPreflight) int {
		return cmp.Compare(b.Settings.GPUsPerWorker, a.Settings.GPUsPerWorker)
	})
	var all []string
	var need hardware.Share
	used, unplaced := hardware.Usage{}, ""
	for _, p := range pools {
		visible, demand := h.Visible(environ(p.Settings)), hardware.DemandOf(p.Settings.GPUsPerWorker)
		all = append(all, visible...)
		need += demand.Share * hardware.Share(demand.Devices*p.Settings.PoolSize)
		if !place(used, visible, demand, p.Settings.PoolSize) {
			unplaced = cmp.Or(unplaced, ", and not all workers of pool "+p.Name+" fit")
		}
	}
	slices.Sort(all)
	found := fmt.Sprintf("%d found, %g needed%s", len(slices.Compact(all)), need.GPUs(), unplaced)
	if unplaced != "" {
		d.report(Failed, "gpus", found, "lower gpus_per_worker or pool_size; `snakepit hardware` shows the devices, and CUDA_VISIBLE_DEVICES may hide some")
		return
	}
	d.okf("gpus", "%s", found)
}

// place adds so many workers to used, and reports whether all of them fit.
func place(used hardware.Usage, visible []string, demand hardware.Demand, workers int) bool {
	for range workers {
		devices, isMet := used.Choose(visible, demand)
		if !isMet {
			return false
		}
		used.Add(devices, demand.Share)
	}
	return true
}

func environ(s config.Settings) (env []string) {
	for name, value := range s.Env {
		env = append(env, name+"="+value)
	}
	return env
}
