package testdisk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// New mounts a disk of a size such as "256k" until the test ends, and returns its folder.
// It skips the test if the process lacks the right to mount.
func New(t *testing.T, size string) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp") //nolint:usetesting // t.TempDir is too long for a socket
	must(t, err)
	t.Cleanup(func() { must(t, os.Remove(dir)) })
	Mount(t, dir, size)
	return dir
}

// Mount is like New, but puts the disk at dir, which it makes.
func Mount(t *testing.T, dir, size string) {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=0700,size="+size); err != nil {
		t.Skipf("a small disk needs the right to mount one: %v", err)
	}
	unmountAtEnd(t, dir)
}

// Resize gives the disk at dir another size.
func Resize(t *testing.T, dir, size string) {
	t.Helper()
	must(t, unix.Mount("", dir, "", unix.MS_REMOUNT, "size="+size))
}

// MakeReadOnly makes each write below dir fail, until the test ends.
//
// It puts a new mount over dir. The disk itself can't be remounted while a file on it is open for writing,
// and a process that a parallel test is starting holds such files until its exec, even after their Close.
func MakeReadOnly(t *testing.T, dir string) {
	t.Helper()
	must(t, unix.Mount(dir, dir, "", unix.MS_BIND, ""))
	unmountAtEnd(t, dir)
	must(t, unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, ""))
}

// FillUp takes all free space of the disk at dir, and returns the path of the file that has it.
func FillUp(t *testing.T, dir string) string {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "filler"))
	must(t, err)
	for err == nil {
		_, err = f.Write(make([]byte, 4096))
	}
	must(t, f.Close())
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
	return f.Name()
}

// unmountAtEnd detaches the mount, since a process that is just starting may keep it busy.
func unmountAtEnd(t *testing.T, dir string) {
	t.Helper()
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
