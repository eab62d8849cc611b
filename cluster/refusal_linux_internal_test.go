package cluster

import (
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// refuseWrites has every write to a node's log fail from here on, until allow is called. A node
// that is closed before that needs forget instead, which gives the file's lock back.
func refuseWrites(t *testing.T, n *Node) (allow, forget func()) {
	t.Helper()
	allowTail, forgetTail := refuseWritesTo(t, n.disk.bolt.tail.file.file)
	allowBolt, forgetBolt := refuseWritesTo(t, n.disk.bolt.file)
	return func() { allowTail(); allowBolt() }, func() { forgetTail(); forgetBolt() }
}

func refuseWritesTo(t *testing.T, file *os.File) (allow, forget func()) {
	t.Helper()
	fd := int(file.Fd())
	kept, err := unix.Dup(fd)
	if err != nil {
		t.Fatal(err)
	}
	readOnly, err := os.Open(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	defer readOnly.Close()
	if err := unix.Dup3(int(readOnly.Fd()), fd, unix.O_CLOEXEC); err != nil {
		t.Fatal(err)
	}
	forget = func() { _ = unix.Close(kept) }
	allow = func() {
		if err := unix.Dup3(kept, fd, unix.O_CLOEXEC); err != nil {
			t.Error(err)
		}
		forget()
	}
	return allow, forget
}

func wantDiskFull(t *testing.T, err error) {
	t.Helper()
	if errdefs.ReasonOf(err) != errdefs.DiskFull {
		t.Errorf("%v, want disk_full", err)
	}
}

func TestNodeOutlastsADiskThatRefusesAllWrites(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	told := make(chan error, 2)
	n, err := Open(t.Context(), Config{Dir: dir, OnDisk: func(trouble error) { told <- trouble }})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.OpenSession(t.Context(), driver.Session{ID: "kept"}); err != nil {
		t.Fatal(err)
	}
	allow, _ := refuseWrites(t, n)
	for i := range 20 {
		_, err := n.OpenSession(t.Context(), driver.Session{ID: driver.SessionID(fmt.Sprint("refused-", i))})
		wantDiskFull(t, err)
		wantDiskFull(t, n.CloseSession(t.Context(), "kept", false))
		if _, err := n.Session(t.Context(), "kept"); err != nil {
			t.Fatalf("an open session can't be read: %v", err)
		}
	}
	wantDiskFull(t, <-told)
	allow()
	if trouble := <-told; trouble != nil {
		t.Errorf("once writes are taken again: %v", trouble)
	}
	if _, err := n.OpenSession(t.Context(), driver.Session{ID: "new"}); err != nil {
		t.Error(err)
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
	rows, err := openNode(t, dir).Sessions(t.Context())
	if err != nil || len(rows) != 2 || rows[0].ID != "kept" || rows[1].ID != "new" {
		t.Errorf("after the next start: %+v (%v)", rows, err)
	}
}

func TestNodeWhoseDiskRefusesAllWritesCanBeClosed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := openNode(t, dir)
	if _, err := n.OpenSession(t.Context(), driver.Session{ID: "kept"}); err != nil {
		t.Fatal(err)
	}
	_, forget := refuseWrites(t, n)
	_, err := n.OpenSession(t.Context(), driver.Session{ID: "refused"})
	wantDiskFull(t, err)
	if err := n.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	forget()
	if rows, err := openNode(t, dir).Sessions(t.Context()); err != nil || len(rows) != 1 {
		t.Errorf("after the next start: %+v (%v)", rows, err)
	}
}
