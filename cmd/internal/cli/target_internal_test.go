//go:build unix

package cli

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/discover"
)

// runtimeDir is a short folder, in which sockets can be.
func runtimeDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp") //nolint:usetesting // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// listenAs makes the folders of a host that listens, and returns its address. Closing the listener
// leaves them as a killed host does.
func listenAs(t *testing.T, runtime, name, dataDir string) (string, *net.UnixListener) {
	t.Helper()
	run := filepath.Join(runtime, "snakepit", name)
	if err := os.MkdirAll(run, 0o700); err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(run, discover.SocketFile)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false)
	t.Cleanup(func() { _ = l.Close() })
	if err := os.MkdirAll(dataDir, 0o700); err != nil {
		t.Fatal(err)
	}
	for path, text := range map[string]string{
		filepath.Join(run, discover.OwnerFile): dataDir + "\n", filepath.Join(run, discover.LockFile): "41\n",
		filepath.Join(dataDir, discover.RecordFile): `{"pid": 41, "node": "n-` + name + `", "socket": "` + socket + `"}`,
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return "unix:" + socket, l
}

func TestTheOnlyHostIsFoundUnlessTheCommandChangesIt(t *testing.T) {
	t.Parallel()
	runtime, state := runtimeDir(t), t.TempDir()
	environ := []string{"XDG_RUNTIME_DIR=" + runtime}
	a, _ := listenAs(t, runtime, "a", filepath.Join(state, "a"))
	_, dead := listenAs(t, runtime, "dead", filepath.Join(state, "dead"))
	if err := dead.Close(); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"status", "tools", "call f", "workers", "sessions", "pools"} {
		o := runWithEnv(t.Context(), t, &fakeHost{give: pack(t, 1)}, nil, environ, strings.Fields(command)...)
		if o.code != 0 || o.stderr != "" || !cmp.Equal(o.dialled, []string{a}) {
			t.Errorf("%s: exit %d, dialled %q, %s", command, o.code, o.dialled, o.stderr)
		}
	}
	for _, command := range []string{"reload", "upgrade", "kill w", "drain w", "sessions close s", "pools set default pool_size=2", "cluster leave"} {
		o := runWithEnv(t.Context(), t, &fakeHost{}, nil, environ, strings.Fields(command)...)
		if o.code != 1 || len(o.dialled) > 0 || !strings.Contains(o.stderr, "node n-a in "+state+"/a (pid 41)") || !strings.Contains(o.stderr, "--data-dir "+state+"/a") {
			t.Errorf("%s: exit %d, dialled %q, %s", command, o.code, o.dialled, o.stderr)
		}
	}
	o := runWithEnv(t.Context(), t, &fakeHost{err: toolFailure()}, nil, environ, "call", "f")
	if o.code != 1 || !strings.Contains(o.stderr, "the host is node n-a in "+state+"/a (pid 41), the only one that runs here") {
		t.Errorf("a call that fails: exit %d, %s", o.code, o.stderr)
	}
}

// The host that a call is meant for may be about to come back.
func TestCallsReachNoOtherHostWhereOneHasRunBefore(t *testing.T) {
	t.Parallel()
	runtime, state := runtimeDir(t), t.TempDir()
	environ := []string{"XDG_RUNTIME_DIR=" + runtime, "XDG_STATE_HOME=" + state}
	a, _ := listenAs(t, runtime, "a", filepath.Join(state, "a"))
	if err := errors.Join(os.Mkdir(filepath.Join(state, "snakepit"), 0o700), os.WriteFile(filepath.Join(state, "snakepit", discover.LockFile), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if o := runWithEnv(t.Context(), t, &fakeHost{}, nil, environ, "call", "f"); o.code != 1 || len(o.dialled) > 0 || !strings.Contains(o.stderr, "--data-dir "+state+"/a") {
		t.Errorf("call: exit %d, dialled %q, %s", o.code, o.dialled, o.stderr)
	}
	if o := runWithEnv(t.Context(), t, &fakeHost{}, nil, environ, "status"); o.code != 0 || !cmp.Equal(o.dialled, []string{a}) {
		t.Errorf("status: exit %d, dialled %q, %s", o.code, o.dialled, o.stderr)
	}
}

// A script has just started one, which doesn't listen yet.
func TestStatusWaitsForNoOtherHost(t *testing.T) {
	t.Parallel()
	runtime, state := runtimeDir(t), t.TempDir()
	listenAs(t, runtime, "a", filepath.Join(state, "a"))
	o := runWithEnv(t.Context(), t, &fakeHost{}, nil, []string{"XDG_RUNTIME_DIR=" + runtime}, "status", "--wait", "0.1")
	if o.code != 1 || len(o.dialled) > 0 || !strings.Contains(o.stderr, "the only one on this machine is node n-a") {
		t.Errorf("exit %d, dialled %q, %s%s", o.code, o.dialled, o.stdout, o.stderr)
	}
}

func TestStopNamesTheHostThatItLeavesRunning(t *testing.T) {
	t.Parallel()
	runtime, state := runtimeDir(t), t.TempDir()
	environ := []string{"XDG_RUNTIME_DIR=" + runtime}
	listenAs(t, runtime, "a", filepath.Join(state, "a"))
	want := "node n-a in " + state + "/a (pid 41) still runs; name the host to stop it: --data-dir " + state + "/a"
	if o := runWithEnv(t.Context(), t, &fakeHost{}, nil, environ, "stop"); o.code != 0 || !strings.Contains(o.stderr, want) {
		t.Errorf("exit %d, %s%s; want %q", o.code, o.stdout, o.stderr, want)
	}
	if o := runWithEnv(t.Context(), t, &fakeHost{}, nil, environ, "stop", "--data-dir", t.TempDir()); o.code != 0 || o.stderr != "" {
		t.Errorf("another one is named: exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
}

// Else it would end the host of the default data directory, and status talks to another one.
func TestStopRefusesAHostThatAVariableNamesByItsAddress(t *testing.T) {
	t.Parallel()
	o := runWithEnv(t.Context(), t, &fakeHost{}, nil, []string{"SNAKEPIT_HOST=/s"}, "stop")
	if o.code != 2 || !strings.Contains(o.stderr, "SNAKEPIT_HOST names one") {
		t.Errorf("exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	o = runWithEnv(t.Context(), t, &fakeHost{}, nil, []string{"SNAKEPIT_HOST=/s"}, "stop", "--data-dir", t.TempDir())
	if o.code != 0 {
		t.Errorf("a flag names one on this machine: exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
}

func TestSeveralHostsAreListedWithTheFlagThatPicksOne(t *testing.T) {
	t.Parallel()
	runtime, state := runtimeDir(t), t.TempDir()
	environ := []string{"XDG_RUNTIME_DIR=" + runtime}
	listenAs(t, runtime, "a", filepath.Join(state, "a"))
	b, _ := listenAs(t, runtime, "b", filepath.Join(state, "b"))
	o := runWithEnv(t.Context(), t, &fakeHost{}, nil, environ, "status")
	for _, want := range []string{"2 others run", "node n-a in " + state + "/a (pid 41); node n-b in " + state + "/b (pid 41)", "--data-dir " + state + "/a"} {
		if o.code != 1 || !strings.Contains(o.stderr, want) {
			t.Errorf("exit %d, %s; want %q", o.code, o.stderr, want)
		}
	}
	config := filepath.Join(state, "snakepit.yaml")
	if err := os.WriteFile(config, []byte("data_dir: b\nno_such_knob: 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args    string
		environ string
	}{
		{"status -c " + config, ""},
		{"-c " + config + " reload", ""},
		{"reload -c " + config, ""},
		{"reload --config -c " + config, ""},
		{"status", "SNAKEPIT_CONFIG=" + config},
		{"call f", "SNAKEPIT_CONFIG=" + config},
		{"status", "SNAKEPIT_HOST=" + b},
		{"status --data-dir " + state + "/b", "SNAKEPIT_HOST=/elsewhere"},
		{"status -c " + config, "SNAKEPIT_HOST=/elsewhere"},
	} {
		o := runWithEnv(t.Context(), t, &fakeHost{give: pack(t, 1)}, nil, append(environ, c.environ), strings.Fields(c.args)...)
		if o.code != 0 || !cmp.Equal(o.dialled, []string{b}) {
			t.Errorf("%s, %s: exit %d, dialled %q, %s", c.args, c.environ, o.code, o.dialled, o.stderr)
		}
	}
}

func TestAVariableWithAMissingFileKeepsNoHostFromBeingFound(t *testing.T) {
	t.Parallel()
	runtime := runtimeDir(t)
	a, _ := listenAs(t, runtime, "a", t.TempDir())
	o := runWithEnv(t.Context(), t, &fakeHost{}, nil, []string{"XDG_RUNTIME_DIR=" + runtime, "SNAKEPIT_CONFIG=/nowhere.yaml"}, "status")
	if o.code != 0 || !cmp.Equal(o.dialled, []string{a}) || !strings.Contains(o.stderr, "warning: SNAKEPIT_CONFIG isn't used to find the host: configuration /nowhere.yaml: no such file") {
		t.Errorf("exit %d, dialled %q, %s", o.code, o.dialled, o.stderr)
	}
	o = runWithEnv(t.Context(), t, &fakeHost{}, nil, []string{"XDG_RUNTIME_DIR=" + runtime}, "status", "-c", "/nowhere.yaml")
	if o.code != 2 || len(o.dialled) > 0 || !strings.Contains(o.stderr, "/nowhere.yaml: no such file") {
		t.Errorf("a flag: exit %d, dialled %q, %s", o.code, o.dialled, o.stderr)
	}
}
