//go:build integration && linux

package packs_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
)

const withNumpy = "import numpy\nfrom snakepit import tool\n@tool\ndef echo() -> int:\n    return 1\n"

// largeWheel writes a package of 1 GiB in 30,000 files, of which one has half of that.
const largeWheel = `import random, zipfile
with zipfile.ZipFile("large-1-py3-none-any.whl", "w") as wheel:
    for i in range(30_000):
        wheel.writestr(f"large/{i // 100}/{i}.bin", random.randbytes(9_000).hex())
    with wheel.open("large/weights.bin", "w") as weights:
        for _ in range(512):
            weights.write(random.randbytes(1 << 20))
    wheel.writestr("large-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: large\nVersion: 1\n")
    wheel.writestr("large-1.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
    wheel.writestr("large-1.dist-info/RECORD", "")
`

// measure returns the time of a script, and the peak memory of its largest process.
func (p *place) measure(script string) (seconds, mib float64) {
	p.Helper()
	cmd, began := p.command(script), time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		p.Fatalf("%s: %v\n%s", script, err, out)
	}
	usage, _ := cmd.ProcessState.SysUsage().(*syscall.Rusage)
	return time.Since(began).Seconds(), float64(usage.Maxrss) / 1024
}

// BenchmarkPackStarts compares with the quickest start without a pack: in an environment that the knob python names.
func BenchmarkPackStarts(b *testing.B) {
	p := withPython(b)
	if _, err := exec.LookPath("zstd"); err != nil {
		b.Skip("left out:", err)
	}
	program.NeedDisk(b, p.dir, 6<<30)
	p.write("app/tools.py", withNumpy)
	p.run(`snakepit pack app/tools.py --python "$PYTHON" --set packages=numpy`)
	plain := "snakepit call app/tools.py echo --set python=" + strings.TrimSpace(p.run("echo $PWD/cache/env-*"))
	p.run(plain)
	var firsts, laters []float64
	for i := range 15 {
		packed := fmt.Sprint("snakepit call tools.pack echo --set environment_dir=cache", i)
		p.run("sync")
		tar, _ := p.measure(fmt.Sprintf("tar --zstd -xf tools.pack --one-top-level=tar%d", i))
		first, _ := p.measure(packed)
		normal, _ := p.measure(plain)
		later, _ := p.measure(packed)
		firsts, laters = append(firsts, (first-normal)/tar), append(laters, later/normal)
	}
	st, err := os.Stat(p.dir + "/tools.pack")
	p.check(err)
	b.ReportMetric(float64(st.Size())/(1<<20), "pack-MiB")
	b.ReportMetric(program.Median(firsts), "unpack/tar")
	b.ReportMetric(program.Median(laters), "pack-start")
}

func BenchmarkPackMemory(b *testing.B) {
	p := withPython(b)
	program.NeedDisk(b, p.dir, 6<<30)
	p.write("app/tools.py", withNumpy)
	p.write("wheel.py", largeWheel)
	const source = ` app/tools.py --set python="$PYTHON" --set packages=numpy,./large-1-py3-none-any.whl`
	p.run(`"$PYTHON/bin/python3" wheel.py; snakepit setup` + source)
	_, packing := p.measure("snakepit pack" + source)
	_, unpacking := p.measure("snakepit setup tools.pack")
	b.ReportMetric(packing, "packing-MiB")
	b.ReportMetric(unpacking, "unpacking-MiB")
}
