package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/plugin"
)

// FoldersOf returns the run folders below base whose lock names the process pid.
func FoldersOf(base string, pid int) (all []string) {
	if pid <= 0 || checkPrivate(base) != nil {
		return nil
	}
	for _, dir := range runFolders(base) {
		if holderOf(dir) == pid {
			all = append(all, dir)
		}
	}
	return all
}

// guardCommand begins the command line of a guard, which goes on with its run folder.
const guardCommand = "snakepit-guard\x00"

// BasesOf returns the parents of the run folders whose guards have these processes below them. It asks the guards,
// since a confined worker can say anything about itself.
func BasesOf(workers []proc.ID) (bases []string) {
	all, _ := proc.All() // Without the list, no guard is known.
	byPID := make(map[int]proc.Stat, len(all))
	for _, s := range all {
		byPID[s.PID] = s
	}
	seen := map[int]bool{}
	for _, worker := range workers {
		if byPID[worker.PID].ID != worker {
			continue
		}
		for pid := byPID[worker.PID].PPID; pid > 1 && !seen[pid]; pid = byPID[pid].PPID {
			seen[pid] = true
			if dir, isGuard := folderOfGuard(pid); isGuard {
				bases = append(bases, filepath.Dir(dir))
			}
		}
	}
	return bases
}

func folderOfGuard(pid int) (dir string, isGuard bool) {
	line, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cmdline")) // A process that has ended is no guard.
	arguments, isGuard := strings.CutPrefix(string(line), guardCommand)
	dir, _, _ = strings.Cut(arguments, "\x00")
	return dir, isGuard
}

// KeptIn reports whether a run folder's host is dead while its shim keeps its workers. The estate
// lets another host adopt them.
func KeptIn(dir string) (estate plugin.DeadHost, kept bool) {
	held, state := claim(dir)
	_ = held.release() // nothing was written
	return plugin.DeadHost{Dir: dir, Instance: instanceOf(dir)}, state == Waiting
}

// SweepHost ends the processes of the dead host pid that no shim keeps, removes its run folders
// below base, and returns the processes. It leaves a folder alone that a host or a shim has.
func SweepHost(base string, pid int) (found []plugin.Orphan) {
	folders := FoldersOf(base, pid)
	if len(folders) == 0 {
		return nil
	}
	for _, dir := range takeAbandoned(base, func(dir string) bool { return slices.Contains(folders, dir) }) {
		found = append(found, sweepFolder(dir)...)
	}
	return found
}
