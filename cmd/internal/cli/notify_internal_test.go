package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
)

func TestAServiceManagerIsToldAtItsPathOrItsAbstractName(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("/tmp", "sp-notify-") //nolint:usetesting // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	addresses := []string{filepath.Join(dir, "notify # 100%.sock")}
	if runtime.GOOS == "linux" {
		addresses = append(addresses, "@"+filepath.Base(dir))
	}
	for _, address := range addresses {
		listener, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"})
		if err != nil {
			t.Skipf("no datagram sockets here: %v", err)
		}
		p, _ := bareProgram()
		p.getenv = func(name string) string { return map[string]string{"NOTIFY_SOCKET": address}[name] }
		m := p.serviceManager()
		m.ownPIDs = false
		m.ready(4711)
		got := make([]byte, 100)
		n, err := listener.Read(got)
		if err != nil || string(got[:n]) != "READY=1\nSTATUS=\nMAINPID=4711" {
			t.Errorf("%s got %q, %v", address, got[:n], err)
		}
		_ = listener.Close()
	}
}

func TestANotificationThatFailsIsNotedAndNoMore(t *testing.T) {
	t.Parallel()
	for _, address := range []string{"/nobody/here.sock", "@nobody-listens", "vsock:1", "vsock-fax:1:2", "vsock:1:99999999999", "elsewhere"} {
		p, o := bareProgram()
		p.getenv = func(name string) string { return map[string]string{"NOTIFY_SOCKET": address}[name] }
		p.serviceManager().ready(1)
		if text := o.String(); !strings.Contains(text, "the service manager wasn't told READY=1: ") || strings.Count(text, "\n") != 1 {
			t.Errorf("%s: stderr has %q", address, text)
		}
	}
	p, o := bareProgram()
	p.serviceManager().ready(1)
	if text := o.String(); text != "" {
		t.Errorf("without a service manager stderr has %q", text)
	}
}

// messages are what a service manager got.
type messages struct {
	mu  sync.Mutex
	got []string
}

func (m *messages) manager(watchdog time.Duration) notifier {
	return notifier{watchdog: watchdog, stderr: new(bytes.Buffer), send: func(b []byte) error {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.got = append(m.got, string(b))
		return nil
	}}
}

func (m *messages) take() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	got := m.got
	m.got = nil
	return got
}

func TestWhyAReloadFailedStaysOneBoundedField(t *testing.T) {
	t.Parallel()
	var m messages
	m.manager(0).reloaded(errors.New("first\nMAINPID=1\n" + strings.Repeat("é", 5000)))
	got := m.take()
	if len(got) != 1 || strings.Count(got[0], "\n") != 1 || !strings.HasPrefix(got[0], "READY=1\nSTATUS=first") || len(got[0]) > 1024 {
		t.Errorf("the service manager got %q", got)
	}
}

func TestASlowStartIsGivenMoreTimeButNotForEver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var m messages
		life := m.manager(0).newLife(time.Minute)
		life.begin()
		time.Sleep(time.Hour)
		synctest.Wait()
		if got := m.take(); len(got) != 6 || got[0] != "EXTEND_TIMEOUT_USEC=30000000" {
			t.Errorf("within an hour the service manager got %q", got)
		}
		life.stop()
	})
}

func TestANodeIsGivenTimeWhileItWaitsForItsCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var m messages
		life, joined := m.manager(0).newLife(time.Minute), time.Now().Add(10*time.Minute)
		life.waits = func() bool { return !time.Now().After(joined) }
		life.begin()
		time.Sleep(time.Hour)
		life.stop()
		if got := m.take(); len(got) != 66 {
			t.Errorf("it asked for time %d times", len(got))
		}
	})
}

// mayBeStuck is a host that can cease to answer.
type mayBeStuck struct {
	fakeHost

	stuck atomic.Bool
}

func (h *mayBeStuck) Status(context.Context) (backend.Status, error) {
	if h.stuck.Load() {
		return backend.Status{}, errors.New("stuck")
	}
	return backend.Status{}, nil
}

func TestTheWatchdogHearsFromAHostThatStartsAndFromOneThatAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var m messages
		life := m.manager(4 * time.Second).newLife(0)
		life.begin()
		signs := func() int {
			time.Sleep(time.Minute)
			synctest.Wait()
			return len(slices.DeleteFunc(m.take(), func(s string) bool { return s != "WATCHDOG=1" }))
		}
		if n := signs(); n < 30 {
			t.Errorf("%d signs of life in a minute of a start", n)
		}
		h := &mayBeStuck{}
		life.started(h)
		if n := signs(); n < 30 {
			t.Errorf("%d signs of life in a minute", n)
		}
		h.stuck.Store(true)
		if n := signs(); n > 0 {
			t.Errorf("%d signs of life from a host that doesn't answer", n)
		}
		life.stop()
	})
}

func TestTheWatchdogOfAnotherProcessIsNotServed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		pid, usec string
		want      time.Duration
	}{
		{"", "3000000", 3 * time.Second},
		{strconv.Itoa(os.Getpid()), "3000000", 3 * time.Second},
		{"1", "3000000", 0},
		{"", "", 0},
		{"", "-5", 0},
		{"", "0", 0},
		{"", fmt.Sprint(uint64(1) << 63), 0},
		{"", "9223372036854775807", 0},
	} {
		p, _ := bareProgram()
		p.getenv = func(name string) string {
			return map[string]string{"NOTIFY_SOCKET": "/run/x", "WATCHDOG_PID": c.pid, "WATCHDOG_USEC": c.usec}[name]
		}
		if got := p.serviceManager().watchdog; got != c.want {
			t.Errorf("WATCHDOG_PID=%s WATCHDOG_USEC=%s: %s, want %s", c.pid, c.usec, got, c.want)
		}
	}
}

func TestABuildIsGivenTimeUntilItEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var m messages
		ended := m.manager(0).extendForBuilds(time.Minute)("ml")
		time.Sleep(time.Hour + time.Second)
		got := m.take()
		if len(got) != 361 || got[360] != "EXTEND_TIMEOUT_USEC=30000000\nSTATUS=an environment is being built for pool ml" {
			t.Errorf("within an hour the service manager got %d messages, the first %q", len(got), got[0])
		}
		ended()
		time.Sleep(time.Hour)
		if got := m.take(); !slices.Equal(got, []string{"EXTEND_TIMEOUT_USEC=60000000\nSTATUS="}) {
			t.Errorf("after the build the service manager got %q", got)
		}
	})
}
