package plugin_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/plugin"
)

const large = `
from snakepit import tool

@tool
def large() -> bytes:
    return bytes(1 << 20)
`

func sandboxed(t *testing.T, source string) driver.Spec {
	t.Helper()
	s := spec(t, source)
	s.Settings.Sandbox = sandbox.Policy{Namespaces: "off"}.String()
	return s
}

func wantRefusal(t *testing.T, l *plugin.Launcher, s driver.Spec, said string) {
	t.Helper()
	if _, err := l.Launch(t.Context(), s, noTools{}); err == nil || !strings.Contains(err.Error(), said) {
		t.Errorf("got %v, want %q", err, said)
	}
}

func TestWorkerThatIgnoresItsSandboxIsRefused(t *testing.T) {
	t.Parallel()
	for said, variable := range map[string]string{
		"without a seccomp filter": "",
		"without the namespaces":   `{"namespaces": "off"}`,
	} {
		s := spec(t, large)
		s.Settings.Sandbox = sandbox.Policy{Namespaces: sandbox.Required}.String()
		s.Command.Args = append([]string{"SNAKEPIT_WORKER_SANDBOX=" + variable, s.Command.Path}, s.Command.Args...)
		s.Command.Path = "/usr/bin/env"
		wantRefusal(t, launcher(t), s, said)
	}
}

func TestHostileAnswersEndTheStart(t *testing.T) {
	t.Parallel()
	const lieAboutTheLane = `
import os, snakepit._lane.listener as l
def listen_on(self, listener):
    folder = os.path.dirname(os.path.dirname(listener.getsockname()))
    self._listener, self.address = listener, folder + "/.private/files/link"
l.LaneListener.listen_on = listen_on
`
	const describeTooMuch = `
import platform
platform.python_version = lambda: "9" * (5 << 20)
`
	l := launcher(t)
	wantRefusal(t, l, sandboxed(t, lieAboutTheLane+large), "isn't in the worker's folder")
	wantRefusal(t, l, sandboxed(t, describeTooMuch+large), "larger than max")
}

func TestTotalsHoldWhileTheAdapterIsImported(t *testing.T) {
	t.Parallel()
	for said, code := range map[string]string{
		"sandbox_folder_size": `open("large", "wb").write(bytes(2 << 20))`,
		"limit_processes":     `for _ in range(70): threading.Thread(target=threading.Event().wait).start()`,
	} {
		s := spec(t, "import threading\n"+code+"\nthreading.Event().wait(60)\n"+large)
		s.Settings.Sandbox = sandbox.Policy{Namespaces: "off", FolderSize: 1 << 20, Processes: 60}.String()
		wantRefusal(t, launcher(t), s, said)
	}
}

func TestResultOfAConfinedWorkerLeavesSharedMemoryBeforeItIsRead(t *testing.T) {
	t.Parallel()
	l := launcher(t)
	for isLent, s := range map[bool]driver.Spec{true: spec(t, large), false: sandboxed(t, large)} {
		s.Settings.SharedMemory, s.Settings.SharedMemoryThreshold = 4<<20, 4<<10
		w, err := l.Launch(t.Context(), s, noTools{})
		if err != nil {
			t.Fatal(err)
		}
		r, err := w.Start(t.Context(), driver.Invocation{Tool: "large", Payload: []byte{0x80}, InPlace: true})
		if err != nil {
			t.Fatal(err)
		}
		m, err := r.Recv(t.Context())
		if err != nil || (m.Release != nil) != isLent {
			t.Errorf("with the sandbox %q: in place is %t, %v", w.Description().Sandbox, m.Release != nil, err)
		}
		if m.Release != nil {
			m.Release()
		}
		if err := w.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	}
}
