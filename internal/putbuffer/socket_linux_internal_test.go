package putbuffer

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/snakepit-go/snakepit/proto/values"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// put puts a buffer for the route Socket, and returns its name.
func put(t *testing.T, s *Set, data []byte) (name string, release func()) {
	t.Helper()
	value, release, err := s.Put(data, Socket)
	reference, ok := value.(values.Ext)
	if err != nil || !ok {
		t.Fatalf("%T, %v", value, err)
	}
	var fields []any
	if err := values.Decode(reference.Data, &fields); err != nil {
		t.Fatal(err)
	}
	name, _ = fields[2].(string)
	return name, release
}

func connect(t *testing.T, name string) *net.UnixConn {
	t.Helper()
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: addressOf(name)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// fetch shows a proof at a buffer's socket, and returns the content of the file that it gets.
func fetch(t *testing.T, name string, proof [32]byte) []byte {
	t.Helper()
	conn := connect(t, name)
	defer func() { _ = conn.Close() }()
	if _, err := conn.Write(proof[:]); err != nil {
		t.Fatal(err)
	}
	control := make([]byte, 64)
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		t.Fatal(err)
	}
	messages, _ := syscall.ParseSocketControlMessage(control[:n])
	if len(messages) == 0 {
		return nil
	}
	fds, _ := syscall.ParseUnixRights(&messages[0])
	file := os.NewFile(uintptr(fds[0]), name)
	defer func() { _ = file.Close() }()
	if _, err := file.WriteAt([]byte{0}, 0); err == nil {
		t.Error("the buffer can be written")
	}
	content, _ := io.ReadAll(io.NewSectionReader(file, 0, 1<<20))
	return content
}

func TestBufferIsHandedOnlyToItsOwnProof(t *testing.T) {
	var s Set
	defer s.Close()
	one, _ := put(t, &s, []byte("one"))
	other, _ := put(t, &s, []byte("other"))
	if got := fetch(t, one, proofOf(one)); string(got) != "one" {
		t.Errorf("with its proof: %q", got)
	}
	if got := fetch(t, one, proofOf(other)); got != nil {
		t.Errorf("with the proof of another buffer: %q", got)
	}
}

func TestSilentConnectionsAreBoundedAndKeepNoWorkerOut(t *testing.T) {
	var s Set
	defer s.Close()
	name, _ := put(t, &s, []byte("data"))
	for range maxAskers + 20 {
		connect(t, name)
	}
	if got := fetch(t, name, proofOf(name)); string(got) != "data" {
		t.Errorf("behind silent connections: %q", got)
	}
	s.askers.mu.Lock()
	defer s.askers.mu.Unlock()
	if n := len(s.askers.all); n > maxAskers {
		t.Errorf("%d connections are open", n)
	}
}

func TestReleaseAndCloseLeaveNothingOpen(t *testing.T) {
	var s Set
	_, warmUp := put(t, &s, []byte("starts the runtime's poller"))
	warmUp()
	before, _ := os.ReadDir("/proc/self/fd")
	released, release := put(t, &s, []byte("released"))
	closed, releaseLater := put(t, &s, []byte("closed"))
	silent := connect(t, released)
	release()
	release()
	if _, err := silent.Read(make([]byte, 1)); err == nil {
		t.Error("a silent connection has got an answer")
	}
	_ = silent.Close()
	if got := fetch(t, closed, proofOf(closed)); string(got) != "closed" {
		t.Errorf("after the release of another buffer: %q", got)
	}
	s.Close()
	releaseLater()
	for _, name := range []string{released, closed} {
		if _, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: addressOf(name)}); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("the socket of a released buffer: %v", err)
		}
	}
	value, _, err := s.Put([]byte("late"), Socket)
	if copied, _ := value.(values.Array); !bytes.Equal(copied.Data, []byte("late")) {
		t.Errorf("after Close: %v, %v", value, err)
	}
	if after, _ := os.ReadDir("/proc/self/fd"); len(after) != len(before) {
		t.Errorf("%d descriptors, and %d before", len(after), len(before))
	}
}

func TestSocketIsTheRouteOnlyIfAllWorkersCanUseIt(t *testing.T) {
	near := Worker{Pool: "a", Runtime: "cpython 3.11.7", BufferScope: scope()}
	for name, c := range map[string]struct {
		second Worker
		want   Route
	}{
		"the same scope":            {Worker{Pool: "b", Runtime: near.Runtime, BufferScope: scope()}, Socket},
		"a worker in Go":            {Worker{Pool: "b", Runtime: "go 1.26"}, Socket},
		"another network namespace": {Worker{Pool: "b", Runtime: near.Runtime, BufferScope: scope() + "1"}, Copy},
		"an earlier SDK or host":    {Worker{Pool: "b", Runtime: near.Runtime}, Copy},
		"a pool that is starting":   {Worker{Pool: "b"}, Copy},
		"a pool without workers":    {near, Copy},
	} {
		if got := RouteTo([]string{"a", "b"}, []Worker{near, {Pool: "a"}, c.second}); got != c.want {
			t.Errorf("%s: route %d, want %d", name, got, c.want)
		}
	}
}
