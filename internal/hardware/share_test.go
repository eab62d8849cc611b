package hardware_test

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/hardware"
)

func TestFractionsFillADeviceExactly(t *testing.T) {
	t.Parallel()
	for gpus, want := range map[float64]int{1: 1, 0.6: 1, 0.5: 2, 0.34: 2, 0.33: 3, 1.0 / 3: 3, 0.16667: 6, 0.1: 10, 0.07: 14, 0.01: 100} {
		used, demand, fit := hardware.Usage{}, hardware.DemandOf(gpus), 0
		for ; fit <= want; fit++ {
			devices, isMet := used.Choose([]string{"a"}, demand)
			if !isMet {
				break
			}
			used.Add(devices, demand.Share)
		}
		if fit != want {
			t.Errorf("%d workers with %g fit, want %d", fit, gpus, want)
		}
	}
}

func TestFractionGoesToTheFullestDeviceWithRoom(t *testing.T) {
	t.Parallel()
	used := hardware.Usage{"b": hardware.Whole / 4, "c": hardware.Whole / 2}
	for gpus, want := range map[float64][]string{0.5: {"c"}, 0.75: {"b"}, 1: {"a"}, 2: {"a", "d"}} {
		if got, isMet := used.Choose([]string{"a", "b", "c", "d"}, hardware.DemandOf(gpus)); !isMet || !slices.Equal(got, want) {
			t.Errorf("%g gets %v, want %v", gpus, got, want)
		}
	}
}
