package doctor

import (
	"fmt"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
)

// memoryKnob is a knob that is of no use unless the container has more memory than its value.
type memoryKnob struct {
	pool, name string
	value      int64
}

// container compares the knobs with the limit of the container's memory. It reports nothing if limit is zero.
func (d Doctor) container(limit int64) {
	if limit == 0 {
		return
	}
	has := "the container has " + output.Bytes(uint64(limit)) //nolint:gosec // it isn't negative
	allFit := true
	for _, k := range d.memoryKnobs() {
		if k.value < limit {
			continue
		}
		allFit = false
		value := "unlimited"
		if k.value != config.Unlimited {
			value = output.Bytes(uint64(k.value)) //nolint:gosec // it's above the limit
		}
		d.pool = k.pool
		d.report(Warning, "memory", fmt.Sprintf("%s is %s, but %s", k.name, value, has),
			"lower "+k.name+" or give the container more: when it's full, the kernel may kill the host with all workers")
	}
	if allFit {
		d.okf("memory", "%s, and no knob exceeds that", has)
	}
}

// memoryKnobs leaves out a limit that a pool of trusted code doesn't have.
func (d Doctor) memoryKnobs() []memoryKnob {
	all := []memoryKnob{{name: "result_memory", value: d.Config.ResultMemory}}
	for _, p := range d.Pools {
		var pool string
		if d.Config.Multi {
			pool = p.Name
		}
		all = append(all, memoryKnob{pool, "shared_memory", p.Settings.SharedMemory})
		if p.Settings.Sandbox || p.Settings.LimitMemory != config.Unlimited {
			all = append(all, memoryKnob{pool, "limit_memory", p.Settings.LimitMemory})
		}
		if p.Settings.MaxMemory != config.Unlimited {
			all = append(all, memoryKnob{pool, "max_memory", p.Settings.MaxMemory})
		}
	}
	return all
}
