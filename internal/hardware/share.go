package hardware

import "slices"

// Share is a part of one device, in ten-thousandths. Integers add up exactly: ten times 0.1 is one device.
type Share int

// Whole is all of a device.
const Whole Share = 10_000

// Demand is what one worker needs: Share of each of so many Devices.
type Demand struct {
	Devices int
	Share   Share
}

// DemandOf converts gpus_per_worker, which is a whole number or a fraction below 1. It rounds a
// fraction down, so that six times 0.16667 fits.
func DemandOf(gpus float64) Demand {
	if gpus <= 0 || gpus >= 1 {
		return Demand{Devices: max(int(gpus), 0), Share: Whole}
	}
	const roundingError = 1e-6
	return Demand{Devices: 1, Share: max(Share(gpus*float64(Whole)+roundingError), 1)}
}

// GPUs is the share as gpus_per_worker writes it.
func (s Share) GPUs() float64 { return float64(s) / float64(Whole) }

// Usage has the share that is given away of each device, by the names of [Hardware.Visible].
type Usage map[string]Share

// Choose returns the devices among visible that meet a demand; if too few have room, it returns
// those. It takes the fullest first, so that whole devices stay free for workers that need them.
func (u Usage) Choose(visible []string, d Demand) (devices []string, isMet bool) {
	devices = slices.DeleteFunc(slices.Clone(visible), func(name string) bool { return u[name]+d.Share > Whole })
	if len(devices) < d.Devices {
		return devices, false
	}
	slices.SortStableFunc(devices, func(a, b string) int { return int(u[b] - u[a]) })
	return devices[:d.Devices], true
}

// Add adds a share to each of the devices. A negative share gives it back.
func (u Usage) Add(devices []string, s Share) {
	for _, name := range devices {
		u[name] += s
	}
}
