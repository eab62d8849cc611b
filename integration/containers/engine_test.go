//go:build integration && linux

package containers_test

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/integration/program"
)

// Podman's own ulimits can exceed the machine's hard limits, and runc then starts nothing.
const containersConf = `[containers]
default_ulimits = ["nofile=%[2]d:%[2]d", "nproc=%[3]d:%[3]d"]
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "%[1]s/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
image_copy_tmp_dir = "%[1]s"
compat_api_enforce_docker_hub = false
`

const storageConf = `[storage]
driver = "overlay"
graphroot = "%s/storage"
runroot = "/run/containers/storage"
`

// keeperScript is the first process of the engine's namespaces, in the engine's folder. It covers the folders
// that podman writes whatever its configuration says, and reaps orphans until its input ends.
const keeperScript = `resolver=$(realpath /etc/resolv.conf)
cp "$resolver" resolv.conf
mount -t tmpfs run /run
mount -t tmpfs shm /dev/shm
[ -e "$resolver" ] || install -D -m 644 resolv.conf "$resolver"
for name in lib cache; do
  mkdir $name $name.work
  mount -t overlay overlay -o "lowerdir=/var/$name,upperdir=$PWD/$name,workdir=$PWD/$name.work" /var/$name
done
echo ready
read -r || true`

// engine is podman with a storage of the test's own. Its mounts and processes are in namespaces, which end with the test.
type engine struct {
	*network

	dir    string
	cgroup string // the parent of all containers' cgroups
	keeper int    // the pid that leads to the namespaces
}

// newEngine returns an engine without images, in a network of its own.
func (r rig) newEngine() *engine {
	for _, tool := range []string{"podman", "runc", "iptables", "mmdebstrap"} {
		if _, err := exec.LookPath(tool); err != nil {
			r.Skipf("`make test-system` installs %s, with apt", tool)
		}
	}
	e := &engine{network: r.newNetwork(), dir: r.TempDir(), cgroup: "/snakepit-test-" + rand.Text()}
	var files, processes unix.Rlimit
	r.check(unix.Getrlimit(unix.RLIMIT_NOFILE, &files))
	r.check(unix.Getrlimit(unix.RLIMIT_NPROC, &processes))
	r.write(e.dir, "containers.conf", fmt.Sprintf(containersConf, e.dir, min(files.Max, 1<<20), min(processes.Max, 1<<20)))
	r.write(e.dir, "storage.conf", fmt.Sprintf(storageConf, e.dir))
	r.Cleanup(e.removeCgroups)
	e.startKeeper()
	return e
}

func (e *engine) startKeeper() {
	keeper := exec.Command("unshare", "--mount", "--pid", "--mount-proc", "--kill-child", "bash", "-ec", keeperScript)
	keeper.Dir, keeper.Stderr = e.dir, os.Stderr
	keeper.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := keeper.StdinPipe()
	e.check(err)
	output, err := keeper.StdoutPipe()
	e.check(err)
	e.check(keeper.Start())
	e.Cleanup(func() { // The kernel lets a first process end only after all others of its namespace.
		e.check(input.Close())
		e.check(keeper.Wait())
	})
	_, err = bufio.NewReader(output).ReadString('\n')
	e.check(err)
	e.keeper = keeper.Process.Pid
}

// removeCgroups fails if a process is left in one. Version 1 of cgroups has a tree for each controller.
func (e *engine) removeCgroups() {
	trees, err := filepath.Glob("/sys/fs/cgroup/*" + e.cgroup)
	e.check(err)
	for _, tree := range append(trees, "/sys/fs/cgroup"+e.cgroup) {
		e.removeCgroup(tree)
	}
}

func (e *engine) removeCgroup(dir string) {
	entries, err := os.ReadDir(dir)
	if os.IsNotExist(err) {
		return
	}
	e.check(err)
	for _, entry := range entries {
		if entry.IsDir() {
			e.removeCgroup(filepath.Join(dir, entry.Name()))
		}
	}
	e.check(os.Remove(dir))
}

// on returns the engine for a subtest.
func (e *engine) on(r rig) *engine {
	same := *e
	same.network = &network{rig: r, pid: e.pid}
	return &same
}

// online returns the engine in the machine's network, which reaches the package indexes. Use it only with --network=host.
func (e *engine) online() *engine {
	same := *e
	same.network = &network{rig: e.rig}
	return &same
}

// enter wraps a command so that it runs in the engine's namespaces.
func (e *engine) enter(command ...string) []string {
	namespaces := "/proc/" + strconv.Itoa(e.keeper) + "/ns/"
	return e.in(append([]string{
		"nsenter", "--mount=" + namespaces + "mnt", "--pid=" + namespaces + "pid_for_children", "env", "-C", program.Root(e), "TMPDIR=" + e.dir,
		"CONTAINERS_CONF=" + filepath.Join(e.dir, "containers.conf"), "CONTAINERS_STORAGE_CONF=" + filepath.Join(e.dir, "storage.conf"),
	}, command...)...)
}

func (e *engine) podman(args ...string) string {
	e.Helper()
	return e.run(e.enter(append([]string{"podman"}, args...)...)...)
}

// podmanRun is `podman run` with the given flags, image and arguments.
func (e *engine) podmanRun(args ...string) string {
	e.Helper()
	return e.podman(slices.Concat([]string{"run", "--pull=never", "--cgroup-parent=" + e.cgroup}, args)...)
}
