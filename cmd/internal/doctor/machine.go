package doctor

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/arena"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/plugin"
)

const (
	// runFolder is as long as the name of a host's folder below Doctor.RunBase.
	runFolder  = "12345678"
	minDisk    = 16 << 20
	lowDisk    = 1 << 30
	clockSlack = time.Hour
)

func (d Doctor) sockets() {
	if d.RunError != nil && d.Fix {
		if fixed := makePrivate(d.RunBase); fixed {
			d.RunError = nil
		}
	}
	switch {
	case d.RunError != nil:
		d.failed("sockets", d.RunError, "")
	case plugin.LongestSocketIn(filepath.Join(d.RunBase, runFolder)) > plugin.MaxSocketPath:
		d.report(Failed, "sockets", d.RunBase+" is too long for the sockets below it", "set XDG_RUNTIME_DIR to a shorter path")
	case len(d.Config.SocketPath()) > plugin.MaxSocketPath:
		d.report(Failed, "sockets", d.Config.SocketPath()+" is too long for a socket", "shorten the knob socket")
	default:
		d.okf("sockets", "in %s", d.RunBase)
	}
}

// makePrivate closes a folder to other users, and reports whether it's private now. It leaves a folder
// alone that others could write to, because its content can't be trusted.
func makePrivate(dir string) bool {
	st, err := os.Lstat(dir)
	if err != nil || !st.IsDir() || st.Mode()&0o022 != 0 {
		return false
	}
	if err := os.Chmod(dir, 0o700); err != nil { //nolint:gosec // it's a folder
		return false
	}
	st, err = os.Lstat(dir)
	return err == nil && discover.IsPrivate(st)
}

// dataDirectory checks the data directory, and reports whether a host runs there.
func (d Doctor) dataDirectory() (running bool) {
	running, _ = assembly.InUse(d.DataDir) // a directory that can't be read is reported below as not writable
	switch {
	case !d.Writable:
		d.report(Failed, "data directory", d.DataFolder+" is no folder that this user can write", "name another with --data-dir, or run this as the host's user")
	case running:
		d.report(Warning, "data directory", "a running host has the lock of "+d.DataDir, "a second host needs --instance or --data-dir")
	default:
		d.okf("data directory", "%s is free", d.DataDir)
	}
	return running
}

func (d Doctor) disk() {
	const hint = "make room, or move the data directory"
	found := cmp.Or(output.Bytes(d.Disk.Free), "nothing") + " free at " + d.DataFolder
	switch {
	case d.Disk.Size == 0:
		d.report(Warning, "disk", "its size can't be read", "")
	case d.Disk.Free < minDisk:
		d.report(Failed, "disk", found, hint)
	case d.Disk.Free < lowDisk:
		d.report(Warning, "disk", found, hint)
	default:
		d.okf("disk", "%s", found)
	}
}

func (d Doctor) limits() {
	if d.OpenFiles != nil {
		d.failed("limits", d.OpenFiles, "")
	} else {
		d.okf("limits", "enough open files for all workers")
	}
	if shim.HasCgroups() {
		d.okf("cgroups", "workers can have their own")
	} else {
		d.report(Warning, "cgroups", "none is delegated: limit_cpu has no effect, and other limits hold for single processes", "with systemd, set Delegate=yes")
	}
}

func (d Doctor) sharedMemory() {
	a, f, err := arena.New(os.Getpagesize())
	if err != nil {
		d.report(Warning, "shared memory", err.Error(), "large payloads take the socket, which is slower")
		return
	}
	a.Close()
	_ = f.Close() // nothing was written
	d.okf("shared memory", "it works")
}

func (d Doctor) clock() {
	program, _ := os.Executable() // after an error only the ledger counts
	for _, path := range []string{filepath.Join(d.DataDir, "ledger.db"), program} {
		if st, err := os.Stat(path); err == nil && st.ModTime().Sub(d.Now) > clockSlack {
			d.report(Failed, "clock", fmt.Sprintf("it's %s, before %s was written", d.Now.Format(time.DateTime), path), "set it: certificates and tokens depend on it")
			return
		}
	}
	d.okf("clock", "%s", d.Now.Format(time.RFC3339))
}
