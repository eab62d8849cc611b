package hardware

import (
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEnvironmentHidesDevicesAndNamesUnlistedOnes(t *testing.T) {
	two := []Device{{Index: 0, UUID: "GPU-aaaa1111"}, {Index: 3, UUID: "GPU-bbbb2222"}}
	divided := []Device{{Index: 0, UUID: "GPU-aaaa1111", MIG: "MIG-1111 MIG-2222"}, {Index: 1, UUID: "GPU-bbbb2222"}}
	for _, c := range []struct {
		shown   string
		kind    string
		devices []Device
		want    []string
	}{
		{"-", "cuda", two, []string{"cuda:GPU-aaaa1111", "cuda:GPU-bbbb2222"}},
		{"3", "cuda", two, []string{"cuda:GPU-bbbb2222"}},
		{"GPU-aaaa", "cuda", two, []string{"cuda:GPU-aaaa1111"}},
		{"", "cuda", two, nil},
		{"-1", "cuda", two, nil},
		{"-", "cuda", []Device{{Index: 1}}, []string{"cuda:1"}},
		{"-", "rocm", two, []string{"rocm:0", "rocm:3"}},
		{"-", "mps", []Device{{}}, nil},
		{"-", "cpu", nil, nil},
		{"0, 1,1", "cpu", nil, []string{"cuda:0", "cuda:1"}},
		{"-1", "cpu", nil, nil},
		{"3,0", "cuda", two, []string{"cuda:GPU-bbbb2222", "cuda:GPU-aaaa1111"}},
		{"0,-1,3", "cuda", two, []string{"cuda:GPU-aaaa1111"}},
		{"NoDevFiles", "cpu", nil, nil},
		{"-", "cuda", divided, []string{"cuda:MIG-1111", "cuda:MIG-2222", "cuda:GPU-bbbb2222"}},
		{"0", "cuda", divided, []string{"cuda:MIG-1111", "cuda:MIG-2222"}},
		{"MIG-22,1", "cuda", divided, []string{"cuda:MIG-2222", "cuda:GPU-bbbb2222"}},
		{"MIG-3333, MIG-GPU-aaaa1111/7/0", "cuda", two, []string{"cuda:MIG-3333", "cuda:MIG-GPU-aaaa1111/7/0"}},
		{"MIG-3333", "cpu", nil, []string{"cuda:MIG-3333"}},
	} {
		for _, name := range []string{"CUDA_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES"} {
			t.Setenv(name, "") // restores it after the test
			_ = os.Unsetenv(name)
		}
		if c.shown != "-" {
			t.Setenv("CUDA_VISIBLE_DEVICES", c.shown)
		}
		if diff := cmp.Diff(c.want, visibleOf(c.kind, c.devices, nil)); diff != "" {
			t.Errorf("%q shown, of %s: %s", c.shown, c.kind, diff)
		}
	}
	if got := visibleOf("cuda", two, []string{"CUDA_VISIBLE_DEVICES=0"}); !slices.Equal(got, []string{"cuda:GPU-aaaa1111"}) {
		t.Errorf("a pool that is shown the first has %q", got)
	}
}
