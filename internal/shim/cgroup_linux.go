package shim

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// cgroupRoot is the cgroup v2 below which the pairs have their folders. It fails on a system without
// cgroup v2.
func cgroupRoot() (string, error) {
	mount, err := cgroupMount()
	if err != nil {
		return "", err
	}
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(own)) {
		if path, ok := strings.CutPrefix(strings.TrimSpace(line), "0::"); ok {
			return cgroupHome(filepath.Join(mount, path)), nil
		}
	}
	return "", errors.New("cgroup v2 isn't available")
}

// cgroupMount finds where cgroup v2 is mounted. That is the fifth field of the line of
// mountinfo whose part after " - " begins with cgroup2.
func cgroupMount() (string, error) {
	f, err := os.Open("/proc/self/mountinfo")
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }() // only read
	for sc := bufio.NewScanner(f); sc.Scan(); {
		before, after, ok := strings.Cut(sc.Text(), " - ")
		fields := strings.Fields(before)
		if ok && len(fields) > 4 && strings.HasPrefix(after, "cgroup2 ") {
			return fields[4], nil
		}
	}
	return "", errors.New("cgroup v2 isn't mounted")
}

// cgroupMode is the mode of the cgroups' folders. Only their owner may move processes.
const cgroupMode = 0o700

// cgroups is the folder with a cgroup for each worker. It's nil on a system without cgroups.
type cgroups struct {
	dir   string
	next  int
	stale []string // the cgroups that couldn't be removed yet

	enabled map[string]bool // for each controller that was asked for, whether it's on
}

// openCgroups makes a pair's folder in the cgroup root. It returns nil if that can't be written.
func openCgroups(name string) *cgroups {
	root, err := cgroupRoot()
	if err != nil {
		return nil
	}
	dir := filepath.Join(root, name)
	if err := os.Mkdir(dir, cgroupMode); err != nil {
		return nil
	}
	for _, file := range []string{"cgroup.kill", "cgroup.freeze"} {
		if unix.Access(filepath.Join(dir, file), unix.W_OK) != nil {
			_ = os.Remove(dir) // it's empty
			return nil
		}
	}
	return &cgroups{dir: dir}
}

// cgroup is the cgroup of one worker. For a worker without a cgroup it's nil, and then kill and
// remove do nothing.
type cgroup struct {
	of     *cgroups
	dir    string
	handle *os.File // for the fork into it
}

func (c *cgroups) open() *cgroup {
	if c == nil {
		return nil
	}
	dir := filepath.Join(c.dir, fmt.Sprintf("w%d", c.next))
	c.next++
	if err := os.Mkdir(dir, cgroupMode); err != nil {
		return nil
	}
	f, err := os.Open(dir)
	if err != nil {
		_ = os.Remove(dir) // it's empty
		return nil
	}
	return &cgroup{c, dir, f}
}

// take moves a running process into the cgroup.
func (c *cgroup) take(pid int) error { return writeCgroup(c.dir, "cgroup.procs", strconv.Itoa(pid)) }

// kill ends every process in the cgroup, whatever session it moved to.
func (c *cgroup) kill() {
	if c != nil {
		_ = writeCgroup(c.dir, "cgroup.kill", "1") // the group and the tree are killed as well
	}
}

// freeze stops every process in the cgroup.
func (c *cgroup) freeze() error { return writeCgroup(c.dir, "cgroup.freeze", "1") }

// thaw lets the processes in the cgroup go on.
func (c *cgroup) thaw() error { return writeCgroup(c.dir, "cgroup.freeze", "0") }

func writeCgroup(dir, file, value string) error {
	if err := os.WriteFile(filepath.Join(dir, file), []byte(value), 0o600); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

// remove removes an empty cgroup. The kernel refuses while a killed process in it hasn't quite
// ended. Then the next call of remove tries again, and so does the end of the pair.
func (c *cgroup) remove() {
	if c == nil {
		return
	}
	_ = c.handle.Close() // only read
	var stale []string
	for _, dir := range append(c.of.stale, c.dir) {
		if err := os.Remove(dir); err != nil && !errors.Is(err, os.ErrNotExist) {
			stale = append(stale, dir)
		}
	}
	c.of.stale = stale
}

// cgroupName names the folder after the guard's PID namespace, pid and start time, which no
// other guard of this machine shares.
func cgroupName(guard proc.ID) string {
	var ns unix.Stat_t
	_ = unix.Stat("/proc/self/ns/pid", &ns) // if it fails, Ino is zero, and guards of other namespaces aren't told apart
	return fmt.Sprintf("snakepit-%d-%d-%d", ns.Ino, guard.PID, guard.Start)
}

// guardOf reads the guard from a folder's name. It reports false if the name holds no guard of this
// PID namespace.
func guardOf(name string) (guard proc.ID, ok bool) {
	var ns uint64
	n, err := fmt.Sscanf(name, "snakepit-%d-%d-%d", &ns, &guard.PID, &guard.Start)
	return guard, err == nil && n == 3 && cgroupName(guard) == name
}

// removeCgroups removes the folder of a guard's workers, once they are gone, and reports whether the
// folder is gone too.
func removeCgroups(dir string) bool {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return true
	}
	for _, e := range entries {
		if e.IsDir() {
			_ = os.Remove(filepath.Join(dir, e.Name())) // this fails while a process in the cgroup is in state D
		}
	}
	return os.Remove(dir) == nil
}

// sweepCgroups kills what is left of pairs whose processes were all killed at once, and
// removes their folders. Every process in such a folder descends from that pair's workers.
func sweepCgroups() {
	root, err := cgroupRoot()
	if err != nil {
		return
	}
	entries, err := os.ReadDir(root)
	if err != nil {
		return
	}
	for _, e := range entries {
		if guard, ok := guardOf(e.Name()); ok && !lives(guard) {
			sweepCgroup(filepath.Join(root, e.Name()))
		}
	}
}

func lives(id proc.ID) bool {
	s, err := proc.Read(id.PID)
	return err == nil && s.ID == id && !s.Dead()
}

func sweepCgroup(dir string) {
	const rounds = 100
	for range rounds {
		if err := writeCgroup(dir, "cgroup.kill", "1"); err != nil {
			return // the cgroup is another user's, or gone
		}
		if removeCgroups(dir) {
			return
		}
		time.Sleep(time.Millisecond) // its processes are being killed
	}
}

// HasCgroups reports whether this process may make cgroups for workers.
func HasCgroups() bool {
	root, err := cgroupRoot()
	return err == nil && unix.Access(root, unix.W_OK) == nil
}
