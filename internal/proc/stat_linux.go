package proc

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"syscall"
)

// Read reads one process's line. It fails with [ErrGone].
func Read(pid int) (Stat, error) {
	b, err := readStatFile(pid)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
		return Stat{}, ErrGone
	}
	if err != nil {
		return Stat{}, err
	}
	return parseStat(pid, b)
}

func readStatFile(pid int) ([]byte, error) {
	return os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
}

// CPUSeconds is the processor time of a process and of the children that it has reaped. It's zero if
// the process is gone.
func CPUSeconds(id ID) (seconds float64) {
	const ticksPerSecond = 100   // USER_HZ
	b, _ := readStatFile(id.PID) // parseStat refuses an empty line
	if s, err := parseStat(id.PID, b); err != nil || s.ID != id {
		return 0
	}
	times := fieldsAfterName(b)[11:15] // utime, stime, cutime and cstime
	for _, field := range times {
		ticks, _ := strconv.ParseFloat(string(field), 64) // zero: unknown
		seconds += ticks / ticksPerSecond
	}
	return seconds
}

// fieldsAfterName returns the fields of a stat line after its last parenthesis, since a command's
// name may hold anything. The first of them is the line's third field.
func fieldsAfterName(line []byte) [][]byte {
	return bytes.Fields(line[bytes.LastIndexByte(line, ')')+1:])
}

func parseStat(pid int, b []byte) (Stat, error) {
	fields := fieldsAfterName(b)
	if len(fields) < 20 || len(fields[0]) != 1 {
		return Stat{}, fmt.Errorf("process %d: its stat file in /proc has only %d fields", pid, len(fields))
	}
	s := Stat{ID: ID{PID: pid}, State: fields[0][0]}
	for at, into := range map[int]*int{1: &s.PPID, 2: &s.PGID, 3: &s.Session, 17: &s.Threads} {
		n, err := strconv.Atoi(string(fields[at]))
		if err != nil {
			return Stat{}, fmt.Errorf("process %d: %w", pid, err)
		}
		*into = n
	}
	start, err := strconv.ParseUint(string(fields[19]), 10, 64)
	if err != nil {
		return Stat{}, fmt.Errorf("process %d: %w", pid, err)
	}
	s.Start = start
	return s, nil
}

// Identify names a process that is alive or waits to be reaped. It fails with [ErrGone].
func Identify(pid int) (ID, error) {
	s, err := Read(pid)
	return s.ID, err
}

// All reads the whole process table, without the processes that end meanwhile. It takes a millisecond
// or two.
func All() ([]Stat, error) {
	dir, err := os.Open("/proc")
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }() // only read
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return nil, err
	}
	var all []Stat
	for _, name := range names {
		pid, err := strconv.Atoi(name)
		if err != nil {
			continue
		}
		if s, err := Read(pid); err == nil {
			all = append(all, s)
		}
	}
	return all, nil
}

// ResidentBytes is a process's resident memory. It's zero if the process is gone.
func ResidentBytes(pid int) uint64 {
	statm, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/statm")
	if err != nil {
		return 0
	}
	fields := bytes.Fields(statm)
	if len(fields) < 2 {
		return 0
	}
	pages, _ := strconv.ParseUint(string(fields[1]), 10, 64) // zero: unknown
	return pages * uint64(os.Getpagesize())                  //nolint:gosec // a page's size is positive
}
