package plugin

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// gpus knows the machine's accelerators, and the worker that holds each. A device is
// named by its kind and by what its driver takes: "cuda:GPU-5f2e…", "rocm:1".
type gpus struct {
	detector *hardware.Detector

	mu   sync.Mutex // guards held
	held map[string]driver.WorkerID
}

// take assigns n free devices to a worker. env is the environment of the worker's pool. The
// first call blocks while the hardware is detected.
func (g *gpus) take(ctx context.Context, id driver.WorkerID, n int, env []string) ([]string, error) {
	if n <= 0 {
		return nil, nil
	}
	all, err := g.visible(ctx, env)
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	var free []string
	for _, d := range all {
		if _, taken := g.held[d]; !taken {
			free = append(free, d)
		}
	}
	if len(free) < n {
		return nil, g.tooFew(n, all, len(free))
	}
	if g.held == nil {
		g.held = map[string]driver.WorkerID{}
	}
	for _, d := range free[:n] {
		g.held[d] = id
	}
	return free[:n], nil
}

// tooFew makes the error, which lists the holder of each device.
func (g *gpus) tooFew(n int, all []string, free int) error {
	e := errdefs.Wrap(errdefs.StartFailed, adaptercode.ShortageError{Missing: n - free}, "")
	e.Message = fmt.Sprintf("a worker needs %d GPUs, and of %d there are %d free", n, len(all), free)
	var holders []string
	for _, d := range slices.Sorted(maps.Keys(g.held)) {
		holders = append(holders, fmt.Sprintf("%s has %s", g.held[d], d))
	}
	if len(holders) > 0 {
		e.Message += ": " + strings.Join(holders, ", ")
	}
	e.Hint = "start fewer workers, or lower gpus_per_worker"
	if len(all) == 0 {
		e.Hint = "`snakepit hardware` tells what the drivers list; CUDA_VISIBLE_DEVICES in the environment of the host or the pool may hide devices"
	}
	return e
}

// assign notes the devices of a worker of an earlier host. They come from its record and not
// from /proc/PID/environ, which shows a forked worker's forkserver.
func (g *gpus) assign(id driver.WorkerID, devices string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.held == nil {
		g.held = map[string]driver.WorkerID{}
	}
	for d := range strings.SplitSeq(devices, ",") {
		if d != "" {
			g.held[d] = id
		}
	}
}

// of returns a worker's devices, in order.
func (g *gpus) of(id driver.WorkerID) []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var own []string
	for d, holder := range g.held {
		if holder == id {
			own = append(own, d)
		}
	}
	slices.Sort(own)
	return own
}

// release releases a worker's devices, once its process is gone.
func (g *gpus) release(id driver.WorkerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.held, func(_ string, holder driver.WorkerID) bool { return holder == id })
}

// visible returns the devices that the host may use, of the kind that the machine has. A detection
// that finds no devices isn't cached, because the driver may come up after the host. env is the
// environment of the worker's pool, and may hide devices as the host's own environment does.
func (g *gpus) visible(ctx context.Context, env []string) ([]string, error) {
	h, err := g.detector.Detect(ctx)
	if err != nil {
		return nil, err
	}
	kind := h.Accelerator()
	out := visibleOf(kind, h.Devices(kind), env)
	if len(h.Devices(kind)) == 0 {
		g.detector.Forget()
	}
	return out, nil
}

// visibleOf leaves out the devices that the environment hides. For CUDA, the names in the environment
// count even if no driver's program lists any device, as in many containers.
func visibleOf(kind string, devices []hardware.Device, env []string) (out []string) {
	variable := "CUDA_VISIBLE_DEVICES"
	switch kind {
	case hardware.KindMPS:
		return nil // the machine has a single such device, which all workers share
	case hardware.KindROCm:
		variable = "ROCR_VISIBLE_DEVICES"
	default:
		kind = hardware.KindCUDA
	}
	shown, limited := lookupIn(env, variable)
	if !limited {
		for _, d := range devices {
			out = append(out, namesOf(kind, d)...)
		}
		return out
	}
	for name := range strings.SplitSeq(shown, ",") {
		found := named(kind, devices, strings.TrimSpace(name))
		if len(found) == 0 {
			break // the drivers ignore every name after an unknown name, such as -1
		}
		for _, d := range found {
			if !slices.Contains(out, d) {
				out = append(out, d)
			}
		}
	}
	return out
}

// lookupIn finds a variable in a pool's environment, else in the host's.
func lookupIn(env []string, variable string) (string, bool) {
	for _, kv := range slices.Backward(env) {
		if value, found := strings.CutPrefix(kv, variable+"="); found {
			return value, true
		}
	}
	return os.LookupEnv(variable)
}

// named returns the devices that an entry of CUDA_VISIBLE_DEVICES means. The entry is the number of a
// GPU, or the beginning of the UUID of a GPU or MIG instance. A GPU that is divided stands for all of
// its instances.
func named(kind string, devices []hardware.Device, name string) []string {
	for _, d := range devices {
		if name == strconv.Itoa(d.Index) || isBeginning(name, "GPU-", d.UUID) {
			return namesOf(kind, d)
		}
		for _, uuid := range d.MIG.All() {
			if isBeginning(name, "MIG-", uuid) {
				return []string{kind + ":" + uuid}
			}
		}
	}
	_, err := strconv.ParseUint(name, 10, 16)
	isMIG := len(name) > len("MIG-") && strings.HasPrefix(name, "MIG-")
	namesDevice := err == nil || strings.HasPrefix(name, "GPU-") // by its index or its UUID
	if isMIG || (len(devices) == 0 && namesDevice) {
		return []string{kind + ":" + name}
	}
	return nil
}

func isBeginning(name, prefix, uuid string) bool {
	return len(name) > len(prefix) && strings.HasPrefix(name, prefix) && strings.HasPrefix(uuid, name)
}

// namesOf returns the names of a GPU's MIG instances, or the name of the GPU itself if it isn't divided.
func namesOf(kind string, d hardware.Device) (out []string) {
	for _, uuid := range d.MIG.All() {
		out = append(out, kind+":"+uuid)
	}
	if len(out) == 0 {
		out = []string{kind + ":" + nameOf(kind, d)}
	}
	return out
}

// nameOf returns the name by which a driver knows a device. CUDA's numbers depend on the order that
// CUDA chooses, so a CUDA device is named by its UUID where that's known. ROCm's numbers don't depend
// on such an order.
func nameOf(kind string, d hardware.Device) string {
	if kind == hardware.KindCUDA && d.UUID != "" {
		return d.UUID
	}
	return strconv.Itoa(d.Index)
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
