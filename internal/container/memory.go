package container

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// noLimit is less than the number by which cgroup v1 says that there is no limit.
const noLimit = 1 << 62

// Memory reads the memory controller of a process. It reads the files at each call, since a limit can be changed.
type Memory struct {
	root    fs.FS
	folders []string // the process's cgroup, and the ancestors that it can see
	isV1    bool
}

// Use is the state of one cgroup that has a limit, in bytes. The zero value stands for no limit.
type Use struct {
	Limit int64
	// Room is what processes can still take before the kernel kills. It includes free swap, and the caches that the kernel can drop.
	Room int64
}

// FindMemory finds the cgroups of this process. root is the root of the file system.
func FindMemory(root fs.FS) Memory {
	m := Memory{root: root}
	var own string
	for line := range strings.Lines(m.read("proc/self/cgroup")) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(fields) < 3:
		case slices.Contains(strings.Split(fields[1], ","), "memory"):
			own, m.isV1 = fields[2], true
		case fields[1] == "" && !m.isV1:
			own = fields[2]
		}
	}
	for line := range strings.Lines(m.read("proc/self/mountinfo")) {
		if folders := m.foldersIn(line, own); len(folders) > len(m.folders) {
			m.folders = folders
		}
	}
	return m
}

// Limit returns the lowest limit of the process's cgroup and its ancestors, or zero if none has a limit.
func (m Memory) Limit() (lowest int64) {
	for _, folder := range m.folders {
		if limit := m.limitOf(folder); limit > 0 && (lowest == 0 || limit < lowest) {
			lowest = limit
		}
	}
	return lowest
}

// Fullest returns the use of the cgroup that has the least room.
func (m Memory) Fullest() (fullest Use) {
	for _, folder := range m.folders {
		limit := m.limitOf(folder)
		if limit == 0 {
			continue
		}
		room := max(limit-m.heldIn(folder), 0) + m.freeSwapOf(folder)
		if fullest.Limit == 0 || room < fullest.Room {
			fullest = Use{Limit: limit, Room: room}
		}
	}
	return fullest
}

// IsShort reports whether the machine or the fullest cgroup has less than a quarter of its memory left.
func (m Memory) IsShort() bool {
	machine, cgroup := m.read("proc/meminfo"), m.Fullest()
	return sumOf(machine, "MemAvailable:") < sumOf(machine, "MemTotal:")/4 || cgroup.Room < cgroup.Limit/4
}

// foldersIn returns the folders of a cgroup and its ancestors, if a line of mountinfo shows them. A container
// without a cgroup namespace has only its own part of the tree mounted.
func (m Memory) foldersIn(line, cgroup string) (folders []string) {
	before, after, _ := strings.Cut(line, " - ")
	mount, system := strings.Fields(before), strings.Fields(after)
	if len(mount) < 5 || len(system) < 3 {
		return nil
	}
	hasMemory := system[0] == "cgroup2"
	if m.isV1 {
		hasMemory = system[0] == "cgroup" && slices.Contains(strings.Split(system[2], ","), "memory")
	}
	below, isShown := strings.CutPrefix(cgroup+"/", strings.TrimSuffix(mount[3], "/")+"/")
	if !hasMemory || !isShown || strings.HasPrefix(below, "../") {
		return nil
	}
	top := strings.TrimPrefix(mount[4], "/")
	for below = path.Clean(below); below != "." && below != "/"; below = path.Dir(below) {
		folders = append(folders, path.Join(top, below))
	}
	return append(folders, top)
}

func (m Memory) limitOf(folder string) int64 {
	file := "memory.max"
	if m.isV1 {
		file = "memory.limit_in_bytes"
	}
	if limit := m.limitIn(folder, file); limit < noLimit {
		return limit
	}
	return 0
}

// heldIn returns the bytes that the kernel can't take back. The lists of file pages don't have the files of a tmpfs.
func (m Memory) heldIn(folder string) int64 {
	stat := m.read(path.Join(folder, "memory.stat"))
	if m.isV1 { // It doesn't say how much of the kernel's own memory is cache.
		return sumOf(stat, "total_active_anon", "total_inactive_anon", "total_unevictable")
	}
	return m.number(folder, "memory.current") - sumOf(stat, "active_file", "inactive_file", "slab_reclaimable")
}

// freeSwapOf returns how much more a cgroup may swap out.
func (m Memory) freeSwapOf(folder string) int64 {
	free := sumOf(m.read("proc/meminfo"), "SwapFree:") << 10
	if free == 0 {
		return 0
	}
	if m.isV1 {
		allowed := m.limitIn(folder, "memory.memsw.limit_in_bytes") - m.limitOf(folder)
		return min(free, max(allowed-sumOf(m.read(path.Join(folder, "memory.stat")), "total_swap"), 0))
	}
	for _, each := range m.folders { // The lowest limit holds, whichever cgroup has it.
		free = min(free, m.limitIn(each, "memory.swap.max")-m.number(each, "memory.swap.current"))
	}
	return max(free, 0)
}

// number reads a file with one number. It returns zero for a missing file.
func (m Memory) number(folder, file string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(m.read(path.Join(folder, file))), 10, 64)
	return n
}

// limitIn reads a file with a limit. It returns noLimit for "max" and for a missing file.
func (m Memory) limitIn(folder, file string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(m.read(path.Join(folder, file))), 10, 64)
	if err != nil {
		return noLimit
	}
	return n
}

func (m Memory) read(file string) string {
	text, _ := fs.ReadFile(m.root, file) // a system without the file has no such limit
	return string(text)
}

// sumOf adds the numbers that follow the names in lines like "name 123".
func sumOf(text string, names ...string) (sum int64) {
	for line := range strings.Lines(text) {
		name, rest, _ := strings.Cut(line, " ")
		if slices.Contains(names, name) {
			n, _ := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64) // the kernel writes numbers
			sum += n
		}
	}
	return sum
}
