package hardware

import (
	"slices"
	"testing"
)

func TestOnlyProcessesWithKnownMemoryAreListed(t *testing.T) {
	t.Parallel()
	got := parseProcesses("WARNING: infoROM is corrupted\n41, GPU-aa, 512\n42, GPU-aa, [N/A]\n\n41, GPU-bb, 3\r\n")
	if want := []ProcessMemory{{41, "cuda:GPU-aa", 512 << 20}, {41, "cuda:GPU-bb", 3 << 20}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
