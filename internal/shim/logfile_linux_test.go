package shim_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/internal/shim"
)

func TestAFullDiskIsSaidOnce(t *testing.T) {
	t.Parallel()
	l := &shim.LogFile{Path: "/dev/full"}
	if err := l.Write([]byte("x")); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Write = %v, want ENOSPC", err)
	}
	if err := l.Write([]byte("x")); err != nil {
		t.Errorf("the second Write = %v", err)
	}
}

func TestALogGoesOnWhenTheDiskHasRoomAgain(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "log")
	if err := os.Symlink("/dev/full", path); err != nil {
		t.Fatal(err)
	}
	l := &shim.LogFile{Path: path}
	if err := l.Write([]byte("lost\n")); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("Write = %v, want ENOSPC", err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := l.Write([]byte("kept\n")); err != nil {
		t.Fatal(err)
	}
	l.Close()
	if got, err := os.ReadFile(path); string(got) != "kept\n" {
		t.Errorf("the log has %q (%v)", got, err)
	}
}
