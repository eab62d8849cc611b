//go:build integration && linux

package integration_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// deviceAdapter imitates CUDA: after one bad index, nothing can be fetched from the device.
const deviceAdapter = `import os
from snakepit import Context, tool

is_broken = False

class OnDevice:
    def __init__(self, n):
        self.n = n

    def tolist(self):
        if is_broken:
            raise RuntimeError("CUDA error: device-side assert triggered")
        return [self.n]

    def __len__(self):
        return 1

    def __reduce__(self):
        return OnDevice, tuple(self.tolist())

@tool
def pid() -> int:
    with open(os.environ["LISTED"], "w") as listed:
        print(os.getpid(), "GPU-aaaa", 512, sep=", ", file=listed)
    return os.getpid()

@tool
def too_much() -> None:
    raise RuntimeError("CUDA error: out of memory")

@tool
def look_up(index: int):
    global is_broken
    is_broken |= index > 9
    return OnDevice(index)

@tool
def count(ctx: Context, breaks: bool = False) -> int:
    global is_broken
    is_broken |= breaks
    total = ctx.session.memory.setdefault("total", OnDevice(0))
    total.n += 1
    return total.n
`

// serveOnFakeGPU starts a host whose nvidia-smi lists one GPU, and on it the worker that has last run the tool pid.
func serveOnFakeGPU(t *testing.T, p *place, pairs ...string) observed {
	t.Helper()
	const script = `#!/bin/sh
case "$1" in
--query-gpu=*) echo "0, NVIDIA A100, GPU-aaaa, 81920, 81000, 550.54";;
--query-compute-apps=*) cat "$LISTED";;
esac
`
	if err := os.WriteFile(filepath.Join(p.dir, "nvidia-smi"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	p.env = append(p.env, "CUDA_VISIBLE_DEVICES=0", "LISTED="+filepath.Join(p.dir, "listed"), "PATH="+p.dir+":"+os.Getenv("PATH"))
	p.write(t, "device.py", deviceAdapter)
	return observe(t, p.serve(t, "device.py", append(knobs(pairs...), "-o", "json")...))
}

func TestWorkerWithABrokenDeviceIsReplacedAndItsSessionsKeepTheirValues(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	serveOnFakeGPU(t, p, "pool_size=1", "gpus_per_worker=1")
	first := p.must(t, "call", "pid")
	p.must(t, "call", "count", "--session", "ann")
	p.wantFailure(t, "out of memory", "call", "too_much")
	if p.must(t, "call", "pid") != first {
		t.Error("a lack of memory has replaced the worker")
	}
	p.wantFailure(t, "device-side assert", "call", "look_up", "index=99")
	if p.must(t, "call", "pid") == first {
		t.Error("the worker with the broken device serves on")
	}
	if got := p.must(t, "call", "count", "--session", "ann"); got != "2\n" {
		t.Errorf("the session's second call counts %s", got)
	}
	p.wantFailure(t, "device-side assert", "call", "count", "breaks=true", "--session", "ann")
	if got := p.must(t, "call", "count", "--session", "ann"); got != "3\n" {
		t.Errorf("after a checkpoint has met the broken device, the session counts %s", got)
	}
}

func TestWorkersShareAGPUThroughAReloadAndTheStatusShowsIt(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	host := serveOnFakeGPU(t, p, "pool_size=2", "gpus_per_worker=0.5")
	p.must(t, "status", "--wait", "1m")
	p.must(t, "reload")
	p.must(t, "call", "pid")
	host.awaitPage(t, "/metrics", http.StatusOK, `"} 5.36870912e+08`)
	if shown := p.must(t, "workers"); strings.Count(shown, "cuda:GPU-aaaa") != 2 || !strings.Contains(shown, "cuda:GPU-aaaa 512.0 MiB") {
		t.Errorf("the workers are\n%s", shown)
	}
	_, page := host.get(t, "/metrics")
	for name, want := range map[string]int{"info": 2, "memory_bytes": 1} {
		if got := strings.Count(page, "snakepit_gpu_worker_"+name+`{device="cuda:GPU-aaaa",pool="default",worker=`); got != want {
			t.Errorf("%d series of %s, want %d", got, name, want)
		}
	}
}
