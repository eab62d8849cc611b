//go:build integration && linux

package interpreter_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// usage is what a host and all its descendants hold.
type usage struct{ processes, descriptors, files int }

// usage counts the files below the host's TMPDIR, its run folder and its store of checkpoints.
func (h *host) usage() (u usage) {
	for _, pid := range family(h.pid) {
		open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid)) // It may have ended.
		u.processes++
		u.descriptors += len(open)
	}
	_ = filepath.WalkDir(h.dir, func(path string, _ fs.DirEntry, _ error) error { // What goes meanwhile doesn't count.
		switch filepath.Base(path) { // A host that has run for long has these, however many sessions it has had.
		case "snapshots":
			return fs.SkipDir
		case "last-loss", "calls.log":
			return nil
		}
		u.files++
		return nil
	})
	return u
}

// proportionalBytes sums the PSS of the host and all its descendants, and their page tables.
func (h *host) proportionalBytes() (pss, tables int) {
	for _, pid := range family(h.pid) {
		pss += kibField(pid, "smaps_rollup", "Pss") << 10
		tables += kibField(pid, "status", "VmPTE") << 10
	}
	return pss, tables
}

// family lists a process and its descendants.
func family(pid int) []int {
	all := []int{pid}
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // The pattern is valid.
	for _, list := range lists {
		text, _ := os.ReadFile(list) // The thread may have ended.
		for word := range strings.FieldsSeq(string(text)) {
			child, _ := strconv.Atoi(word)
			all = append(all, family(child)...)
		}
	}
	return all
}

// kibField reads a line of a process's file in /proc. It returns 0 for a process that has ended.
func kibField(pid int, file, name string) (amount int) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	_, rest, _ := strings.Cut(string(text), "\n"+name+":")
	_, _ = fmt.Sscan(rest, &amount)
	return amount
}
