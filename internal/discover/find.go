package discover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Found is what [Find] has found.
type Found struct {
	Host      Host
	Elsewhere bool   // Host isn't the host of the place, but the only host that runs
	Expected  bool   // a host has run at the place before, and may be about to come back
	Others    []Host // with an error: the hosts that run, of which none was chosen
}

// NotElsewhere is the error of a caller that doesn't take the only host, which runs elsewhere.
func (f Found) NotElsewhere(p Place) *errdefs.Error {
	return errdefs.New(errdefs.HostUnreachable, "no host is running in %s; the only one on this machine is %s", p.Dir, f.Host)
}

// hadHost reports whether a host has ever used a data directory.
func hadHost(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, LockFile))
	return err == nil
}

// Find finds the running host of a place. If the place isn't Named and no host runs there, Find returns the
// only host that this user runs on this machine. A host that Find returns may have ended.
//
// Errors: host_unreachable, if there is none or there are several.
func Find(p Place, getenv func(string) string) (Found, error) {
	r, err := ReadRecord(p.Dir)
	if err == nil && r.Socket == "" {
		err = fmt.Errorf("%s names no socket", filepath.Join(p.Dir, RecordFile))
	}
	own := Found{Host: Host{Node: r.Node, DataDir: p.Dir, Socket: r.Socket, PID: r.PID}}
	if err == nil && (p.Named || answers(r.Socket)) {
		return own, nil
	}
	var others []Host
	if !p.Named {
		others = slices.DeleteFunc(Running(getenv), func(h Host) bool { return h.DataDir == p.Dir })
	}
	switch {
	case len(others) == 1:
		return Found{Host: others[0], Elsewhere: true, Expected: hadHost(p.Dir)}, nil
	case len(others) > 1:
		return Found{Others: others}, errdefs.New(errdefs.HostUnreachable, "no host is running in %s, and %d others run on this machine: %s", p.Dir, len(others), list(others))
	case errors.Is(err, fs.ErrNotExist):
		return Found{}, errdefs.New(errdefs.HostUnreachable, "no host is running here: there is no %s", filepath.Join(p.Dir, RecordFile))
	case err != nil:
		return Found{}, errdefs.New(errdefs.HostUnreachable, "no host can be found: %v", err)
	}
	return own, nil // the host has ended, or is about to listen; the caller finds out by dialling
}
