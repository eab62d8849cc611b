package config

import "testing"

func TestGPUsAreWholeOrAFractionOfOne(t *testing.T) {
	t.Parallel()
	for n, isRight := range map[float64]bool{0: true, 0.01: true, 0.5: true, 1: true, 8: true, 0.001: false, 1.5: false} {
		if err := checkGPUs(n); (err == nil) != isRight {
			t.Errorf("%g: %v", n, err)
		}
	}
}
