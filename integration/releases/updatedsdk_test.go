//go:build integration && unix

package releases_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// TestWorkersGoOnWhenTheirSDKIsUpdatedOnDisk has subtests RELEASE/POOL. A release's worker imports some modules at
// their first use, and then gets today's. So does each worker that its forkserver makes after the update.
func TestWorkersGoOnWhenTheirSDKIsUpdatedOnDisk(t *testing.T) {
	t.Parallel()
	for _, r := range release.All() {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			old, today := versions(t, r)
			old, today = inNewFolder(t, old, today)
			copyFile(t, os.DirFS("testdata"), "late.py", today.dir)
			pools := map[string][]string{"exec": {"--set", "start=exec"}, "fork": {"--set", "start=fork"}}
			if hasMemory(r) {
				pools["own"] = []string{"--set", "start=fork", "--set", "worker_per_session=true"}
				t.Run("interpreter", func(t *testing.T) { interpreterGoesOn(t, old, today) })
			}
			for name, knobs := range pools {
				t.Run(name, func(t *testing.T) {
					v := today
					v.sdk = filepath.Join(v.dir, name+"-sdk")
					installSDK(t, old.sdk, v.sdk)
					h := v.serve(t, name, append(knobs, "--adapter", filepath.Join(v.dir, "late.py"))...)
					worker := v.must(t, name, "call", "pid", "--session", "ann")
					installSDK(t, today.sdk, v.sdk)
					usesLateImports(t, v, name, r)
					if got := v.must(t, name, "call", "pid", "--session", "ann"); got != worker {
						t.Errorf("the worker %s was replaced by %s", worker, got)
					}
					h.stop(t)
				})
			}
		})
	}
}

func interpreterGoesOn(t *testing.T, old, today version) {
	t.Helper()
	const data = "interpreter"
	v := today
	v.sdk = filepath.Join(v.dir, "site-packages")
	installSDK(t, old.sdk, v.sdk)
	h := v.serve(t, data, "--adapter", "builtin:interpreter", "--set", "adapter_args=preload=")
	v.must(t, data, "call", "run", "--session", "ann", "code=n = 6")
	installSDK(t, today.sdk, v.sdk)
	v.must(t, data, "sessions", "copy", "ann", "bob")
	for _, session := range []string{"ann", "bob"} {
		if got := ask[struct{ Data int }](t, v, data, "call", "run", "--session", session, "code=n * 7"); got.Data != 42 {
			t.Errorf("the cell of %s gives %d", session, got.Data)
		}
	}
	h.stop(t)
}

// installSDK does what pip does: it removes the installed SDK, and copies another.
func installSDK(t *testing.T, sdk, site string) {
	t.Helper()
	if err := os.RemoveAll(site); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(site, os.DirFS(sdk)); err != nil {
		t.Fatal(err)
	}
}

func usesLateImports(t *testing.T, v version, data string, r release.Release) {
	t.Helper()
	want := func(answer, session string, call ...string) {
		t.Helper()
		if got := v.must(t, data, append([]string{"call", "--session", session}, call...)...); got != answer {
			t.Errorf("%v in the session %s gives %q, want %q", call, session, got, answer)
		}
	}
	for _, session := range []string{"ann", "bob"} {
		want("a", session, "note", "word=a")
		if !hasMemory(r) {
			continue
		}
		want("ab", session, "programs")
		want("a", session, "remember", "word=a")
		v.must(t, data, "sessions", "copy", session, session+"-copy")
		want("ab", session+"-copy", "remember", "word=b")
	}
}
