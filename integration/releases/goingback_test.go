//go:build integration && unix

package releases_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// TestUpgradeBackToAReleaseWorksOrChangesNothing installs each release over the working tree's program.
func TestUpgradeBackToAReleaseWorksOrChangesNothing(t *testing.T) {
	t.Parallel()
	for _, r := range release.All() {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			old, today := versions(t, r)
			ways := map[string]func(t *testing.T, old, today version){"host": hostRefusesToGoBack, "cluster": nodeGoesBack}
			if hasMemory(r) {
				ways = map[string]func(t *testing.T, old, today version){"host": hostGoesBack}
			}
			for name, goBack := range ways {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					old, today := inNewFolder(t, old, today)
					goBack(t, old, today)
				})
			}
		})
	}
}

// hostGoesBack has a release that opens today's registry. A session's memory is upgraded to it, and back again.
func hostGoesBack(t *testing.T, old, today version) {
	t.Helper()
	const data = "alone"
	copyFile(t, os.DirFS("testdata"), "diary.py", old.dir)
	install(t, today).serve(t, data, "--adapter", "diary.py", "--set", "session_durability=sync")
	defer stopHeir(t, today, data)
	today.must(t, data, "call", "write", "word=tea", "--session", "s")
	for i, v := range []version{old, today} {
		install(t, v)
		today.must(t, data, "upgrade")
		if got, want := v.must(t, data, "call", "write", "word=tea", "--session", "s"), strconv.Itoa(i+2); got != want {
			t.Errorf("after upgrade %d the session has %s entries, want %s", i+1, got, want)
		}
	}
}

// hostRefusesToGoBack has a registry that the release can't open.
func hostRefusesToGoBack(t *testing.T, old, today version) {
	t.Helper()
	const data = "alone"
	installed := install(t, today)
	h := installed.serve(t, data)
	defer stopHeir(t, today, data)
	install(t, old)
	if _, err := today.try(t, data, "upgrade"); err == nil || !strings.Contains(err.Error(), "version_mismatch") {
		t.Errorf("the upgrade gives %v", err)
	}
	if status := ask[struct{ PID int }](t, today, data, "status"); status.PID != h.cmd.Process.Pid {
		t.Errorf("process %d serves, want %d", status.PID, h.cmd.Process.Pid)
	}
	today.must(t, data, "call", "sdk")
	install(t, today)
	today.must(t, data, "upgrade")
}

// nodeGoesBack has a second node of the release, so the registry keeps the release's rules. The release
// serves on under a knob for all hosts that it doesn't know.
func nodeGoesBack(t *testing.T, old, today version) {
	t.Helper()
	old.must(t, "n1", "cluster", "init-tls", "--dir", tlsDir(old, "n1"))
	first := old.serve(t, "n1", nodeFlags(t, old, "n1")...)
	token := old.must(t, "n1", "cluster", "token")
	install(t, old).serve(t, "n2", joinFlags(t, old, "n2", first, token)...)
	defer stopHeir(t, today, "n2")
	upgradeTo := func(v version) {
		install(t, v)
		today.must(t, "n2", "upgrade")
		today.must(t, "n2", "call", "read", "--session", "s")
	}
	upgradeTo(today)
	today.must(t, "n2", "pools", "set", "default", "session_durability=sync", "sleep_after=never")
	old.must(t, "n1", "pools", "set", "default", "queue_size=77")
	upgradeTo(old)
	for _, o := range ask[[]override](t, old, "n1", "pools", "overrides") {
		if o.Holds != (o.Knob == "queue_size") {
			t.Errorf("the release shows %+v", o)
		}
	}
}

// install puts a version's program at the one path of its folder from which hosts are upgraded.
func install(t *testing.T, v version) (installed version) {
	t.Helper()
	installed = v
	installed.program = filepath.Join(v.dir, "program")
	_ = os.Remove(installed.program) // it's missing at first
	if err := os.Symlink(v.program, installed.program); err != nil {
		t.Fatal(err)
	}
	return installed
}

// stopHeir ends the host of a data directory, which is no child of the test after an upgrade.
func stopHeir(t *testing.T, v version, data string) {
	t.Helper()
	if err := syscall.Kill(ask[struct{ PID int }](t, v, data, "status").PID, syscall.SIGTERM); err != nil {
		t.Error(err)
	}
}
