//go:build unix

package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestPrivateHostsCheckpointsAreRemovedAfterAKillOrAReboot(t *testing.T) {
	runtimeDir(t)
	t.Setenv("TMPDIR", t.TempDir())
	open := func(data string) *Dirs {
		d, err := Open(data)
		if err == nil {
			err = d.PrepareMemory()
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = d.Close() })
		return d
	}
	live, killed, rebooted := open(""), open(""), open("")
	if err := errors.Join(killed.release(), rebooted.release(), os.RemoveAll(rebooted.Run())); err != nil {
		t.Fatal(err)
	}
	open(t.TempDir())
	if existing(killed.Memory()) != "" {
		t.Error("the checkpoints of a killed host outlast its run folder")
	}
	open("")
	if existing(rebooted.Memory()) != "" || existing(live.Memory()) == "" {
		t.Errorf("after a reboot %q is left, and of a live host %q", existing(rebooted.Memory()), existing(live.Memory()))
	}
}

func TestOldFoldersStayInPlaceUntilTheNewOnesAreBuilt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	fill := func(f Folders, name string) error {
		return errors.Join(os.MkdirAll(filepath.Join(f.Registry, name), 0o700), os.MkdirAll(filepath.Join(f.Memory, name), 0o700))
	}
	want := func(f Folders, name string) {
		t.Helper()
		for _, folder := range []string{f.Registry, f.Memory} {
			if entries, err := os.ReadDir(folder); err != nil || len(entries) != 1 || entries[0].Name() != name {
				t.Errorf("%s has %v, %v; want %s", folder, entries, err, name)
			}
		}
	}
	if err := errors.Join(fill(foldersIn(dir), "old"), fill(foldersIn(filepath.Join(dir, stagingFolder)), "killed")); err != nil {
		t.Fatal(err)
	}
	aside, err := Replace(dir, func(_, next Folders) error {
		want(foldersIn(dir), "old")
		return fill(next, "new")
	})
	if err != nil || existing(filepath.Join(dir, stagingFolder)) != "" {
		t.Fatalf("%v, or the staging folder is left", err)
	}
	want(foldersIn(dir), "new")
	want(aside, "old")
}
