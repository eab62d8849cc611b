//go:build integration && linux

package packs_test

import (
	"bufio"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// inRoot runs the command that follows it in the folder root: as a plain user, without a network, and with
// no variable but one by which the census finds it.
const inRoot = `unshare --mount --net sh -ec 'mount -t proc proc root/proc; mount --rbind /dev root/dev
	exec env -i MARK="$PWD" "$(command -v chroot)" --userspec 4242:4242 root "$@"' sh `

func needRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("it needs root")
	}
}

// makeRoot makes the folder root, with only the system libraries that a pack names.
func (p *place) makeRoot(name string) {
	p.Helper()
	f, err := pack.Open(nil, p.dir+"/"+name)
	p.check(err)
	defer f.Close()
	p.run(`umask 022; mkdir -p root/{proc,dev,lib}; mkdir -m 1777 root/tmp; install -D ` + f.Loader + ` root` + f.Loader + `
		for name in ` + strings.Join(f.Libraries, " ") + `; do cp "$(cc -print-file-name=$name)" root/lib; done`)
}

func TestOneFileTrainsInABareRootAndLeavesNoOrphan(t *testing.T) {
	slow.System(t)
	needRoot(t)
	t.Parallel()
	p := withPython(t)
	p.run(`cp -a "$PYTHON" python; cp -r "$ROOT/examples/digits" "$ROOT/examples/onefile/main.go" .
		snakepit pack digits/digits.py --python ./python --out packs/digits.pack`)
	p.buildGo()
	p.makeRoot("packs/digits.pack")
	p.run("mv product root; rm -r python digits packs cache")
	p.run(inRoot+"/product", "unpacking packs/digits.pack into /tmp/", "epoch 20:", "Right on 9")

	training := p.command("exec " + inRoot + "/product -epochs 10000")
	out, err := training.StdoutPipe()
	p.check(err)
	p.check(training.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	p.check(err)
	running, err := census.Take(p.dir)
	p.check(err)
	var ids []proc.ID
	for _, e := range running {
		ids = append(ids, e.ID)
	}
	held, err := census.Hold(ids...)
	p.check(err)
	defer held.Close()
	p.check(training.Process.Kill())
	_ = training.Wait()
	hasWorker := slices.ContainsFunc(running, func(e census.Entry) bool { return e.Token != "" })
	if !hasWorker || slices.ContainsFunc(held.Ended(time.Minute), time.Time.IsZero) {
		t.Errorf("no worker was found, or one of these is left: %v", running)
	}
}

func TestStandardLibraryWorksInABareRoot(t *testing.T) {
	slow.System(t)
	needRoot(t)
	t.Parallel()
	p := withPython(t)
	p.run(copyAdapter + `snakepit pack app/tools.py --python "$PYTHON"`)
	p.makeRoot("tools.pack")
	p.run(`mv tools.pack root; go build -C "$ROOT" -o "$PWD/root/snakepit" ./cmd/snakepit`)
	const call = inRoot + "/snakepit call tools.pack "
	for _, knob := range []string{"start=exec", "start=fork", "sandbox=true"} {
		p.run(call+"data --set "+knob, "creme CEST 42 True")
	}
	for _, method := range []string{"spawn", "forkserver", "fork"} {
		p.run(call+"processes method="+method, "14\n")
	}
	p.run("rm root/lib/libstdc++.so.6; ! "+call+"data", "this machine lacks: install libstdc++.so.6")
}

func TestCacheThatCannotServeIsNamed(t *testing.T) {
	slow.System(t)
	needRoot(t)
	t.Parallel()
	p := newPlace(t)
	p.env = append(p.env, "SNAKEPIT_PYTHON="+program.Python(t))
	p.smallPack("1234 # " + strings.Repeat("x", 1<<20))
	p.run(`mkdir cache; unshare --mount sh -c 'mount -t tmpfs none cache
		for options in noexec exec,size=64k size=8m ro; do
			mount -o remount,$options cache; echo "$options: $(snakepit call tools.pack version)"
		done'`, "which is mounted noexec", "no space left on device", "size=64k: \n", "size=8m: 1234\nro: 1234\n")
}
