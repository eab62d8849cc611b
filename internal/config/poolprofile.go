package config

import "time"

// modelProfile is the pool_profile for workers that are slow to start and spend long in native code.
const modelProfile = "model"

// preset is the value that a pool's profile gives a knob.
type preset struct {
	knob  string
	value any
	why   string // for the manual
}

// modelPresets don't depend on the machine or on the pool's size. All nodes of a cluster therefore
// agree on them, and resizing a pool replaces no worker.
func modelPresets() []preset {
	return []preset{
		{"cancel_grace", 30 * time.Second, "A forward pass can't be interrupted, and waiting for it is cheaper than loading the model again."},
		{"neighbour_grace", 30 * time.Second, "The other calls of a worker that must be killed get as long."},
		{"memory_grace", 5 * time.Minute, "A generation can finish in a worker that `max_memory` replaces."},
		{"start_timeout", 15 * time.Minute, "The first start may download the model."},
		{"idle_timeout", 15 * time.Minute, "A pool that can shrink keeps its loaded models through a short lull."},
		{"blas_threads", 1, "Once it's set, the limit also holds for onnxruntime and tokenizers. With one thread, a model that has already run can be forked."},
	}
}

// applyPoolProfile takes from the pool's profile each knob that no source has set.
func (d *draft) applyPoolProfile() {
	if d.values.PoolProfile != modelProfile {
		return
	}
	for _, p := range modelPresets() {
		d.derive(p.knob, p.value, "pool_profile")
	}
}
