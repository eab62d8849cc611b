package confined

import (
	"bufio"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// sharedMapping is what a shared anonymous mapping counts. The SDK's filter allows only smaller ones, since /proc
// doesn't show the pages that a process has unmapped and that still exist.
const sharedMapping = 1 << 20

// socketBuffer is the most that waits in one socket: its peer's buffer, and a message of that size. The SDK's
// filter keeps the buffer at its default.
var socketBuffer = sync.OnceValue(func() int64 { //nolint:gochecknoglobals // a constant of the machine
	const usual = 208 << 10
	text, _ := os.ReadFile("/proc/sys/net/core/wmem_default") // a container may lack it
	return 2 * max(number(strings.TrimSpace(string(text))), usual)
})

// holdings is what the processes of a sandbox have beside the files in its folder, in bytes.
type holdings struct {
	threads  []int // a live one of each process
	resident int64 // a page counts for each process that has it
	kernel   int64 // page tables, buffers and shared mappings
	unlinked int64 // files that are open or mapped although no folder lists them

	seen map[inode]bool
}

type inode struct{ device, number uint64 }

// holdingsOf looks at each process's status, descriptors and mappings. private is the worker's private folder.
func holdingsOf(members []process, private string) *holdings {
	h := &holdings{seen: map[inode]bool{}}
	for _, m := range members {
		tid, status := liveThread(m.PID)
		if tid == 0 {
			continue
		}
		h.threads = append(h.threads, tid)
		h.resident += (number(status["RssAnon"]) + number(status["RssShmem"]) + number(status["VmSwap"])) << 10
		h.kernel += number(status["VmPTE"]) << 10
		h.addDescriptors(tid)
	}
	for _, tid := range h.threads { // last, since a descriptor tells a file's true size
		h.addMappings(tid, private)
	}
	return h
}

// memory returns the bytes of memory. The result may be too high as long as it's within limit.
func (h *holdings) memory(limit int64) int64 {
	if h.resident+h.kernel <= limit {
		return h.resident + h.kernel
	}
	total := h.kernel
	for _, tid := range h.threads { // This is slower, and counts a page that forks share only once.
		usage := fieldsOf(tid, "smaps_rollup")
		total += (number(usage["Pss_Anon"]) + number(usage["Pss_Shmem"]) + number(usage["SwapPss"])) << 10
	}
	return total
}

func (h *holdings) isNew(file inode) bool {
	was := h.seen[file]
	h.seen[file] = true
	return !was
}

func (h *holdings) addMappings(tid int, private string) {
	file, err := os.Open(pathOf(tid, "maps"))
	if err != nil {
		return // the thread is gone
	}
	defer func() { _ = file.Close() }() // only read
	own := sync.OnceValue(func() []string { return namesOfOwnFolders(tid, private) })
	for lines := bufio.NewReader(file); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		h.addMapping(line, own)
	}
}

// namesOfOwnFolders returns texts of which a line of the thread's maps has one if its file is in the private folder.
// With namespaces, an interpreter's sandbox has fixed names for the folders in there.
func namesOfOwnFolders(tid int, private string) []string {
	names := []string{filepath.Base(private)}
	for _, fixed := range []string{"/tmp", "/sandbox/files", "/sandbox/home"} {
		inside, _ := os.Stat(pathOf(tid, "root"+fixed)) // a missing folder is the same as no other
		outside, _ := os.Stat(filepath.Join(private, filepath.Base(fixed)))
		if os.SameFile(inside, outside) {
			names = append(names, " "+fixed+"/")
		}
	}
	return names
}

// addMapping takes a line like "7f00-7f10 rw-s 00000000 00:01 1027 /dev/zero (deleted)". own returns
// what namesOfOwnFolders does.
func (h *holdings) addMapping(line string, own func() []string) {
	if !strings.HasSuffix(line, " (deleted)\n") && !strings.Contains(line, " [anon_shmem:") {
		return
	}
	fields := strings.Fields(line)
	if len(fields) < 6 {
		return
	}
	start, end, _ := strings.Cut(fields[0], "-")
	major, minor, _ := strings.Cut(fields[3], ":")
	file := inode{number: uint64(number(fields[4])), device: deviceOf(hex(major), hex(minor))} //nolint:gosec // it isn't negative
	isInLine := func(folder string) bool { return strings.Contains(line, folder) }
	switch name := fields[5]; {
	case name == "/dev/zero" || strings.HasPrefix(name, "[anon_shmem:"):
		if h.isNew(file) {
			h.kernel += sharedMapping
		}
	case slices.ContainsFunc(own(), isInLine) && h.isNew(file):
		h.unlinked += min(hex(fields[2])+hex(end)-hex(start), maxMeasured>>16) // no sum of them overflows
	}
}

func hex(field string) int64 {
	n, _ := strconv.ParseUint(field, 16, 60) // too large a number gives the largest
	return int64(n)
}
