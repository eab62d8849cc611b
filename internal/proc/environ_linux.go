package proc

import (
	"bytes"
	"os"
	"strconv"
	"time"
)

// Getenv returns a variable of the environment that a process was started with. The result is empty
// if there's no such variable, or the environment can't be read.
func Getenv(pid int, name string) string {
	for kv := range bytes.SplitSeq(environ(pid), []byte{0}) {
		if value, ok := bytes.CutPrefix(kv, []byte(name+"=")); ok {
			return string(value)
		}
	}
	return ""
}

// environ reads a process's environment. When its first thread has ended, only its other threads
// still show the environment.
func environ(pid int) []byte {
	dir := "/proc/" + strconv.Itoa(pid)
	if env, err := os.ReadFile(dir + "/environ"); err == nil && len(env) > 0 {
		return env
	}
	awaitLoading(dir)
	threads, err := os.ReadDir(dir + "/task")
	if err != nil {
		return nil
	}
	for _, t := range threads {
		if env, err := os.ReadFile(dir + "/task/" + t.Name() + "/environ"); err == nil && len(env) > 0 {
			return env
		}
	}
	return nil
}

// CommandLine is a process's command line, its words parted by spaces, for people.
func CommandLine(pid int) string {
	line, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cmdline")
	if err != nil {
		return ""
	}
	return string(bytes.ReplaceAll(bytes.TrimRight(line, "\x00"), []byte{0}, []byte{' '}))
}

// loadingTime bounds the wait for a process that is in the middle of an exec.
const loadingTime = 100 * time.Millisecond

// awaitLoading waits while the kernel loads a new program into a process. Its environment reads as empty meanwhile.
func awaitLoading(dir string) {
	for end := time.Now().Add(loadingTime); isLoading(dir) && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
}

// isLoading reports whether a process has new memory, and no program in it yet.
func isLoading(dir string) bool {
	stat, _ := os.ReadFile(dir + "/stat") // a process that is gone has no fields
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	const vsize, startCode = 23 - 3, 26 - 3 // proc(5) counts from 1, and the name is field 2
	// The kernel sets startcode after the environment. It shows 1 for a process that this user may not inspect.
	return len(fields) > startCode && string(fields[vsize]) != "0" && string(fields[startCode]) == "0"
}
