package cli

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// inheritedVariable says how many files a host handed to the process that it started
// to take over, from descriptor 3 on.
const inheritedVariable = "SNAKEPIT_HANDED_OVER"

// successor starts this very command line anew. The program is looked up again:
// what stands at its path now may be a newer version.
func successor(files []*os.File) (*os.Process, error) {
	path, err := exec.LookPath(os.Args[0])
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(path) //nolint:noctx,gosec // it outlives this process on purpose; it's this very program
	cmd.Args = os.Args
	own := "WATCHDOG_PID=" + strconv.Itoa(os.Getpid()) // the watchdog will be the new process's
	cmd.Env = slices.DeleteFunc(os.Environ(), func(kv string) bool { return kv == own })
	cmd.Env = append(cmd.Env, inheritedVariable+"="+strconv.Itoa(len(files)))
	cmd.SysProcAttr = siblingOf(os.Getenv("NOTIFY_SOCKET"))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.ExtraFiles = files
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return cmd.Process, nil
}

// inheritedFiles returns the files that a host has handed to this process, and none if no host has
// started it. The variable is removed, so that this process's children don't see it.
func inheritedFiles() ([]*os.File, error) {
	const first, most = 3, 16
	text, ok := os.LookupEnv(inheritedVariable)
	if !ok {
		return nil, nil
	}
	if err := os.Unsetenv(inheritedVariable); err != nil {
		return nil, err
	}
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil || n < 1 || n > most {
		return nil, errdefs.New(errdefs.InvalidConfig, "%s=%q isn't a number of file descriptors", inheritedVariable, text)
	}
	var files []*os.File
	for fd := range n {
		f := os.NewFile(uintptr(first+fd), "handed over")
		if _, err := f.Stat(); err != nil {
			return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "%s=%s, but file descriptor %d isn't open", inheritedVariable, text, first+fd)
		}
		files = append(files, f)
	}
	return files, nil
}
