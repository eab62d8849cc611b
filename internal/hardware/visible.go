package hardware

import (
	"os"
	"slices"
	"strconv"
	"strings"
)

// Visible names the devices that workers may be given: "cuda:GPU-5f2e…", "rocm:1". env is the environment of
// their pool, and may hide devices as the environment of this process does.
func (h Hardware) Visible(env []string) []string {
	kind := h.Accelerator()
	return visibleOf(kind, h.Devices(kind), env)
}

// visibleOf leaves out the devices that the environment hides. For CUDA, the names in the environment
// count even if no driver's program lists any device, as in many containers.
func visibleOf(kind string, devices []Device, env []string) (out []string) {
	variable := "CUDA_VISIBLE_DEVICES"
	switch kind {
	case KindMPS:
		return nil // the machine has a single such device, which all workers share
	case KindROCm:
		variable = "ROCR_VISIBLE_DEVICES"
	default:
		kind = KindCUDA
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
func named(kind string, devices []Device, name string) []string {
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
func namesOf(kind string, d Device) (out []string) {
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
func nameOf(kind string, d Device) string {
	if kind == KindCUDA && d.UUID != "" {
		return d.UUID
	}
	return strconv.Itoa(d.Index)
}
