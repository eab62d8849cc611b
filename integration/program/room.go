//go:build linux

package program

import (
	"fmt"
	"os"
	"path"
	"strings"
	"syscall"
	"testing"
)

// NeedDisk skips a benchmark unless the disk of dir has so many free bytes.
func NeedDisk(tb testing.TB, dir string, needed int64) {
	tb.Helper()
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil {
		tb.Fatal(err)
	}
	if free := int64(disk.Bavail) * int64(disk.Bsize); free < needed { //nolint:gosec,unconvert // the types differ among architectures
		tb.Skipf("left out: this needs %d MiB in %s, which has %d MiB free", needed>>20, dir, free>>20)
	}
}

// NeedMemory skips a benchmark unless so many bytes of memory are available.
func NeedMemory(tb testing.TB, needed int64) {
	tb.Helper()
	info, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		tb.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(info), "MemAvailable:")
	var kib int64
	if _, err := fmt.Sscan(rest, &kib); err != nil {
		tb.Fatal(err)
	}
	if available := withinCgroup(kib << 10); available < needed {
		tb.Skipf("left out: this needs %d MiB of memory, and %d MiB are available", needed>>20, available>>20)
	}
}

// withinCgroup lowers an amount of memory to the limits of this process's cgroup (v2) and of its parents.
func withinCgroup(amount int64) int64 {
	groups, _ := os.ReadFile("/proc/self/cgroup") // without it only the root's limit counts
	_, own, _ := strings.Cut(string(groups), "0::")
	for group := path.Join("/", strings.TrimSpace(own)); ; group = path.Dir(group) {
		text, _ := os.ReadFile(path.Join("/sys/fs/cgroup", group, "memory.max")) // missing or "max": no limit
		var limit int64
		if _, err := fmt.Sscan(string(text), &limit); err == nil {
			amount = min(amount, limit)
		}
		if group == "/" {
			return amount
		}
	}
}
