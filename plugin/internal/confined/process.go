package confined

import (
	"bytes"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// tick is the unit of times in /proc: USER_HZ is 100.
const tick = 10 * time.Millisecond

// process is what one read of /proc/PID/stat tells a watchdog. Unlike proc.Stat it has the CPU times.
type process struct {
	proc.ID

	parent, session, threads int
	own, reaped              time.Duration // CPU time of its threads, and of the children that it has waited for
	exact                    time.Duration // own, without being cut to whole ticks
	// isSetApart says that it's a fork that runs no other program, and that leads a process group. Such are
	// the standby of an interpreter and the writer of a checkpoint, which outlive a rollback.
	isSetApart bool
}

// readProcess reports false for a process that is gone. It takes four system calls, fewer than os.ReadFile takes.
func readProcess(pid int) (process, bool) {
	fd, err := syscall.Open(pathOf(pid, "stat"), syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return process{}, false
	}
	defer func() { _ = syscall.Close(fd) }() // only read
	var line [1024]byte
	n, _ := syscall.Read(fd, line[:]) // parseProcess refuses an empty line
	p, ok := parseProcess(pid, line[:max(n, 0)])
	p.exact = max(p.own, exactCPUTime(pid))
	return p, ok
}

func parseProcess(pid int, line []byte) (process, bool) {
	const first = 3                // proc(5) numbers the fields, and this one follows the name, which may hold anything
	const forkedWithoutExec = 0x40 // PF_FORKNOEXEC
	var fields [23]int64
	at := first
	for field := range bytes.FieldsSeq(line[bytes.LastIndexByte(line, ')')+1:]) {
		if at == len(fields) {
			break
		}
		if at > first { // the state is a letter
			fields[at] = number(string(field))
		}
		at++
	}
	return process{
		ID:     proc.ID{PID: pid, Start: uint64(fields[22])}, //nolint:gosec // it isn't negative
		parent: int(fields[4]), session: int(fields[6]), threads: int(fields[20]),
		own: time.Duration(fields[14]+fields[15]) * tick, reaped: time.Duration(fields[16]+fields[17]) * tick,
		isSetApart: int(fields[5]) == pid && fields[9]&forkedWithoutExec != 0,
	}, at == len(fields)
}

// numbersIn lists the entries of a folder in /proc that are numbers. It's empty if the folder is gone.
func numbersIn(path string) (all []int) {
	folder, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = folder.Close() }() // only read
	names, _ := folder.Readdirnames(-1)   // what was read before an error still counts
	for _, name := range names {
		if n, err := strconv.Atoi(name); err == nil {
			all = append(all, n)
		}
	}
	return all
}

// liveThread returns the id and the status of a thread that has the process's memory and descriptors. Once the
// first thread has exited, /proc/PID shows neither, but /proc/TID does. The id is zero if no thread is left.
func liveThread(pid int) (tid int, status map[string]string) {
	if status := fieldsOf(pid, "status"); status["VmPTE"] != "" {
		return pid, status
	}
	for _, tid := range numbersIn(pathOf(pid, "task")) {
		if status := fieldsOf(tid, "status"); status["VmPTE"] != "" {
			return tid, status
		}
	}
	return 0, nil
}
