//go:build unix

package socket

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// socketFolder is a short folder that every user can pass.
func socketFolder(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp") //nolint:usetesting // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// configOf reads knobs as a host does.
func configOf(t *testing.T, set ...string) Config {
	t.Helper()
	var flags []config.Flag
	for _, pair := range set {
		flags = append(flags, config.Flag{Name: "Set", Pair: pair})
	}
	c, err := config.Load(config.Sources{Flags: flags})
	if err != nil {
		t.Fatal(err)
	}
	return Config{Path: c.SocketPath(), Mode: c.SocketMode, Group: c.SocketGroup}
}

func openShare(t *testing.T, inherited *Shared, set ...string) (*Shared, error) {
	t.Helper()
	s, err := Open(configOf(t, set...), inherited)
	if err == nil && s != nil {
		t.Cleanup(func() { _ = s.Close() })
	}
	return s, err
}

func modeOf(t *testing.T, path string) os.FileMode {
	t.Helper()
	st, err := os.Lstat(path)
	if err != nil {
		t.Fatal(err)
	}
	return st.Mode()
}

func TestASocketHasTheModeThatIsSet(t *testing.T) {
	t.Parallel()
	dir := socketFolder(t)
	for mode, want := range map[string]os.FileMode{"": 0o600, "0660": 0o660, "0o666": 0o666} {
		path := filepath.Join(dir, "s"+mode)
		set := []string{"socket=" + path}
		if mode != "" {
			set = append(set, "socket_mode="+mode)
		}
		s, err := openShare(t, nil, set...)
		if err != nil {
			t.Fatal(err)
		}
		if got := modeOf(t, path); got != want|os.ModeSocket {
			t.Errorf("%q: %s, want %s", mode, got, want)
		}
		if err := s.Remove(); err != nil {
			t.Error(err)
		}
		if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("after the end: %v", err)
		}
	}
}

func TestOnlyADeadSocketIsReplaced(t *testing.T) {
	t.Parallel()
	dir := socketFolder(t)
	path := filepath.Join(dir, "s")
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false)
	if _, err := openShare(t, nil, "socket="+path); errdefs.ReasonOf(err) != errdefs.Exists || !strings.Contains(err.Error(), "another process listens there") {
		t.Errorf("a live socket: %v", err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	s, err := openShare(t, nil, "socket="+path)
	if err != nil {
		t.Fatalf("a dead one: %v", err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.Remove(); err != nil {
		t.Error(err)
	}
	if _, err := openShare(t, nil, "socket="+path); err == nil || !strings.Contains(err.Error(), "a file that is no socket is there") {
		t.Errorf("a file: %v", err)
	}
	if text, err := os.ReadFile(path); string(text) != "mine" {
		t.Errorf("the file is %q, %v", text, err)
	}
}

// TestOfHostsThatStartAtOnceOneGetsTheSocket: each finds the dead socket of a host that was killed.
func TestOfHostsThatStartAtOnceOneGetsTheSocket(t *testing.T) {
	t.Parallel()
	path := filepath.Join(socketFolder(t), "s")
	for range 50 {
		dead, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
		if err != nil {
			t.Fatal(err)
		}
		dead.SetUnlinkOnClose(false)
		_ = dead.Close()
		cfg := configOf(t, "socket="+path)
		var all sync.WaitGroup
		got := make(chan *Shared, 8)
		for range cap(got) {
			all.Go(func() {
				s, err := Open(cfg, nil)
				if err == nil {
					got <- s
				} else if errdefs.ReasonOf(err) != errdefs.Exists {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if len(got) != 1 || !answersAt(path) {
			t.Errorf("%d hosts have the socket", len(got))
		}
		for range len(got) {
			if err := (<-got).Remove(); err != nil {
				t.Error(err)
			}
		}
		_ = os.Remove(path) // of the next round's way, if this one has failed
	}
}

func TestALaterSocketWithTheSameFileNumberStays(t *testing.T) {
	t.Parallel()
	path := filepath.Join(socketFolder(t), "s")
	s, err := openShare(t, nil, "socket="+path)
	if err != nil {
		t.Fatal(err)
	}
	later := s.file.ModTime().Add(time.Second)
	if err := errors.Join(os.Chtimes(path, later, later), s.Remove()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Lstat(path); err != nil {
		t.Errorf("another host's socket is gone: %v", err)
	}
}

func TestASocketThatNobodyCouldUseIsRefused(t *testing.T) {
	t.Parallel()
	dir := socketFolder(t)
	for name, mode := range map[string]os.FileMode{"closed": 0o700, "open": 0o777} {
		if err := errors.Join(os.Mkdir(filepath.Join(dir, name), 0o700), os.Chmod(filepath.Join(dir, name), mode)); err != nil {
			t.Fatal(err)
		}
	}
	for set, want := range map[string]string{
		"socket=" + dir + "/" + strings.Repeat("x", 108):       "a socket's can have 10",
		"socket=" + dir + "/none/s":                            "make the folder first",
		"socket=" + dir + "/open/s":                            "every user can write the folder",
		"socket=" + dir + "/closed/s socket_mode=0666":         "only its owner can pass the folder " + dir + "/closed",
		"socket=" + dir + "/s socket_group=no-such-group-here": `there is no group "no-such-group-here"`,
	} {
		if _, err := openShare(t, nil, strings.Fields(set)...); errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", set, err, want)
		}
	}
	if _, err := openShare(t, nil, "socket="+dir+"/closed/s"); err != nil {
		t.Errorf("for its own user: %v", err)
	}
}

func TestASuccessorKeepsTheSocketOrReplacesIt(t *testing.T) {
	t.Parallel()
	dir := socketFolder(t)
	old, err := openShare(t, nil, "socket="+dir+"/a")
	if err != nil {
		t.Fatal(err)
	}
	handOver := func() *Shared {
		f, err := Dup(old.Listener)
		if err != nil {
			t.Fatal(err)
		}
		in, err := Inherit(f)
		if err != nil || in == nil {
			t.Fatal(in, err)
		}
		return in
	}
	in := handOver()
	kept, err := openShare(t, in, "socket="+dir+"/a", "socket_mode=0660")
	if err != nil || kept != in || modeOf(t, dir+"/a").Perm() != 0o660 {
		t.Errorf("the same path: %+v, %v, %s", kept, err, modeOf(t, dir+"/a"))
	}
	if err := kept.GiveBack(in); err != nil || !answersAt(dir+"/a") {
		t.Errorf("a successor that gives up takes the old process's socket with it: %v", err)
	}
	in = handOver()
	moved, err := openShare(t, in, "socket="+dir+"/b")
	if err != nil || !answersAt(dir+"/a") || !answersAt(dir+"/b") {
		t.Errorf("another path: %v", err)
	}
	if err := moved.GiveBack(in); err != nil || answersAt(dir+"/b") || !answersAt(dir+"/a") {
		t.Errorf("given up: %v", err)
	}
}

func answersAt(path string) bool {
	c, err := net.Dial("unix", path)
	if err == nil {
		_ = c.Close() // nothing was sent
	}
	return err == nil
}
