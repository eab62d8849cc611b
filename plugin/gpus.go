package plugin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// gpus knows the machine's accelerators, and what each worker holds of them. A device is
// named by its kind and by what its driver takes: "cuda:GPU-5f2e…", "rocm:1".
type gpus struct {
	detector *hardware.Detector

	mu   sync.Mutex // guards held
	held map[driver.WorkerID]holding
}

// holding is a worker's devices, and its share of each.
type holding struct {
	devices []string
	share   hardware.Share
}

// take assigns free devices, or a free share of one, to a worker. env is the environment of the
// worker's pool. The first call blocks while the hardware is detected.
func (g *gpus) take(ctx context.Context, id driver.WorkerID, d hardware.Demand, env []string) ([]string, error) {
	if d.Devices == 0 {
		return nil, nil
	}
	all, err := g.visible(ctx, env)
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	devices, isMet := g.usage().Choose(all, d)
	if !isMet {
		return nil, g.tooFew(d, all, len(devices))
	}
	g.hold(id, holding{devices, d.Share})
	return devices, nil
}

// usage sums up the holdings. The caller holds mu.
func (g *gpus) usage() hardware.Usage {
	used := hardware.Usage{}
	for _, h := range g.held {
		used.Add(h.devices, h.share)
	}
	return used
}

// hold notes a holding. The caller holds mu.
func (g *gpus) hold(id driver.WorkerID, h holding) {
	if g.held == nil {
		g.held = map[driver.WorkerID]holding{}
	}
	g.held[id] = h
}

// tooFew makes the error, which lists what each worker holds. The caller holds mu.
func (g *gpus) tooFew(d hardware.Demand, all []string, free int) error {
	e := errdefs.Wrap(errdefs.StartFailed, adaptercode.ShortageError{Blockers: g.blockers(d, all)}, "")
	e.Message = fmt.Sprintf("a worker needs %d GPUs, and of %d there are %d free", d.Devices, len(all), free)
	if d.Share < hardware.Whole {
		e.Message = fmt.Sprintf("a worker needs %g of a GPU, and of %d there is none with that much free", d.Share.GPUs(), len(all))
	}
	var holders []string
	for _, id := range slices.Sorted(maps.Keys(g.held)) {
		holders = append(holders, fmt.Sprintf("%s has %s", id, g.held[id]))
	}
	if len(holders) > 0 {
		e.Message += ": " + strings.Join(holders, ", ")
	}
	e.Hint = "start fewer workers, or lower gpus_per_worker, which may be a fraction such as 0.5"
	if len(all) == 0 {
		e.Hint = "`snakepit hardware` tells what the drivers list; CUDA_VISIBLE_DEVICES in the environment of the host or the pool may hide devices"
	}
	return e
}

// blockers returns each worker whose end alone would make room for a demand. The caller holds mu.
func (g *gpus) blockers(d hardware.Demand, all []string) (ids []driver.WorkerID) {
	used := g.usage()
	for id, h := range g.held {
		used.Add(h.devices, -h.share)
		if _, isMet := used.Choose(all, d); isMet {
			ids = append(ids, id)
		}
		used.Add(h.devices, h.share)
	}
	slices.Sort(ids)
	return ids
}

func (h holding) String() string {
	devices := strings.Join(h.devices, " and ")
	if h.share == hardware.Whole {
		return devices
	}
	return fmt.Sprintf("%g of %s", h.share.GPUs(), devices)
}

// assign notes the devices of a worker of an earlier host. They come from its record and not
// from /proc/PID/environ, which shows a forked worker's forkserver.
func (g *gpus) assign(rec ledger.Record) {
	if rec.Devices == "" {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hold(rec.Worker, holding{strings.Split(rec.Devices, ","), cmp.Or(hardware.Share(rec.DeviceShare), hardware.Whole)})
}

// of returns a worker's devices, in order.
func (g *gpus) of(id driver.WorkerID) []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Sorted(slices.Values(g.held[id].devices))
}

// release releases a worker's devices, once its process is gone.
func (g *gpus) release(id driver.WorkerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.held, id)
}

// visible returns the devices that the host may use, of the kind that the machine has. A detection
// that finds no devices isn't cached, because the driver may come up after the host.
func (g *gpus) visible(ctx context.Context, env []string) ([]string, error) {
	h, err := g.detector.Detect(ctx)
	if err != nil {
		return nil, err
	}
	if h.Accelerator() == hardware.KindCPU {
		g.detector.Forget()
	}
	return h.Visible(env), nil
}

// gpuEnviron shows a worker its devices and no others.
func gpuEnviron(devices []string) []string {
	if len(devices) == 0 {
		return nil
	}
	var names, numbers []string
	kind := ""
	for i, d := range devices {
		var name string
		kind, name, _ = strings.Cut(d, ":")
		names = append(names, name)
		numbers = append(numbers, strconv.Itoa(i))
	}
	if kind == hardware.KindROCm { // HIP numbers the devices that ROCR_VISIBLE_DEVICES leaves
		return []string{"ROCR_VISIBLE_DEVICES=" + strings.Join(names, ","), "HIP_VISIBLE_DEVICES=" + strings.Join(numbers, ",")}
	}
	return []string{"CUDA_DEVICE_ORDER=PCI_BUS_ID", "CUDA_VISIBLE_DEVICES=" + strings.Join(names, ",")}
}

// replaceVariables sets variables and removes earlier variables of the same name, because many
// programs take the first value of a name that stands twice.
func replaceVariables(env, with []string) []string {
	for _, kv := range with {
		key, _, _ := strings.Cut(kv, "=")
		env = slices.DeleteFunc(env, func(other string) bool { return strings.HasPrefix(other, key+"=") })
	}
	return append(env, with...)
}
