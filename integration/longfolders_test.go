//go:build integration && linux

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// setFolder makes a folder whose path has size bytes, and gives it to the place's commands as a variable.
func (p *place) setFolder(t *testing.T, variable string, size int) string {
	t.Helper()
	dir := filepath.Join(p.dir, variable[:1])
	dir += strings.Repeat("x", size-len(dir))
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	p.env = append(p.env, variable+"="+dir)
	return dir
}

// placeWithoutRuntimeDir is a plain user's place as on a Mac, in a container or under cron.
func (u plainUser) placeWithoutRuntimeDir(t *testing.T) *place {
	t.Helper()
	p := u.newPlace(t)
	p.env = slices.DeleteFunc(p.env, func(kv string) bool { return strings.HasPrefix(kv, "XDG_") })
	return p
}

// runFolder is that of a host that has printed its ready line.
func (s *server) runFolder() string {
	_, after, _ := strings.Cut(s.ready, "socket=")
	return filepath.Dir(strings.Fields(after)[0])
}

func TestNoLengthOfAFolderKeepsAWorkerFromStarting(t *testing.T) {
	t.Parallel()
	u := newPlainUser(t)
	if u.UID != os.Getuid() { // Other hosts of the test's own user may be about to use that folder.
		t.Cleanup(func() { _ = os.Remove(fmt.Sprintf("/tmp/snakepit-%d", u.UID)) })
	}
	for name, c := range map[string]struct {
		temp int
		knob string
	}{
		"as on a Mac":                    {52, "start=exec"},
		"forked":                         {200, "start=fork"},
		"with a TMPDIR of each worker's": {60, "worker_per_session=true"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := u.placeWithoutRuntimeDir(t)
			p.setFolder(t, "TMPDIR", c.temp)
			o := p.call(t, p.adapter(t, "folders.py"), "managed", "--session", "s", "--set", c.knob)
			if o.code != 0 || o.stderr != "" || !slices.Equal(decode[[]int](t, o.stdout), []int{1, 2}) {
				t.Errorf("got %+v", o)
			}
		})
	}
}

func TestClientsFindAHostWhoseSocketsAreInAShortFolder(t *testing.T) {
	t.Parallel()
	u := newPlainUser(t)
	p := u.newPlace(t)
	runtimeDir := p.setFolder(t, "XDG_RUNTIME_DIR", 120)
	data := p.setFolder(t, "DATA", 150)
	var base string
	t.Cleanup(func() { _ = os.Remove(base) })
	s := p.serve(t, p.adapter(t, "folders.py"), "--workers", "1", "--data-dir", data)
	base = filepath.Dir(s.runFolder())
	if st, err := os.Lstat(base); err != nil || st.Mode().Perm() != 0o700 || strings.HasPrefix(base, runtimeDir) {
		t.Fatalf("the sockets are in %s: %v, %v", base, st, err)
	}
	want := p.must(t, "call", "pid")
	python := p.command(t.Context())
	python.Path, python.Args = u.Python, []string{u.Python, "-c", "from snakepit.client import Client\nwith Client() as c: print(c.call('pid'))"}
	if got, err := python.CombinedOutput(); err != nil || string(got) != want {
		t.Errorf("Python's client got %q, %v; want %q", got, err, want)
	}
	p.setFolder(t, "XDG_RUNTIME_DIR", 121)
	if o := p.run(t, "status"); o.code == 0 {
		t.Errorf("a client of another XDG_RUNTIME_DIR has found the host: %+v", o)
	}
}
