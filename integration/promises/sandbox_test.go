//go:build integration && linux

package promises_test

import (
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/integration/program"
)

// dropRoot gives the machine and its files to a plain user, if the test runs as root.
func (m *machine) dropRoot(t *testing.T) {
	t.Helper()
	if os.Getuid() != 0 {
		return
	}
	mirror := newMachine(t) // It gets the program and a Python where that user can read them.
	user := decode[struct {
		Python string            `json:"python"`
		UID    uint32            `json:"uid"`
		Env    map[string]string `json:"env"`
	}](t, m.run(t, m.python, filepath.Join(program.Root(t), "python", "tests", "plainuser.py"), mirror.dir))
	m.run(t, "install", "-m", "755", binary, mirror.path("snakepit"))
	must(t, filepath.WalkDir(m.dir, func(path string, _ fs.DirEntry, _ error) error { return os.Lchown(path, int(user.UID), int(user.UID)) }))
	m.program, m.python, m.user = mirror.path("snakepit"), user.Python, &syscall.Credential{Uid: user.UID, Gid: user.UID}
	m.env = append(m.env, "HOME="+m.dir, "PATH=/usr/bin:/bin")
	for name, value := range user.Env {
		m.env = append(m.env, name+"="+value)
	}
}

func runCell(t *testing.T, python *interpreter.Client, code string) interpreter.Result {
	t.Helper()
	result, err := python.Run(t.Context(), code, snakepit.Timeout(patience))
	must(t, err)
	return result
}

// Each action aims at a file, a port or a process of this test. The pool without a sandbox shows that it would work.
func TestUntrustedCodeRunsInASandboxWithoutRoot(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	m := newMachine(t)
	m.write(t, "private/secret", "of the host's user")
	m.write(t, "snakepit.yaml", "pools:\n  trusted: {adapter: tools.py, pool_size: 1}\n  untrusted: {adapter: 'builtin:interpreter'}\n")
	m.dropRoot(t)
	h := m.launch(t, "-c", "snakepit.yaml")
	h.awaitReady(t)
	status, err := h.Status(t.Context())
	must(t, err)
	python := interpreter.New(h, snakepit.Session("ann"), snakepit.Pool("untrusted"))

	want(t, "ordinary work", runCell(t, python, "open('own', 'w').write('6 * 7')\neval(open('own').read())").Value, "42")
	call[any](t, h, "execute", args{"code": "import os; assert os.getuid() != 0"}, snakepit.Pool("trusted"))
	for action, code := range map[string]string{
		"read a file of the host's user": fmt.Sprintf("open(%q).close()", m.path("private/secret")),
		"write a file there":             fmt.Sprintf("open(%q, 'w').close()", m.path("private/new")),
		"connect to a port":              "socket.create_connection(('127.0.0.1', " + port + ")).close()",
		"connect to the host":            fmt.Sprintf("socket.socket(socket.AF_UNIX).connect(%q)", h.ready.Socket),
		"signal the host":                "os.kill(" + strconv.Itoa(int(status.GetPid())) + ", 0)",
		// Only the seccomp filter refuses this one. conda's Python lacks os.memfd_create.
		"keep memory in a memfd": "if ctypes.CDLL(None, use_errno=True).memfd_create(b'uncounted', 0) < 0: raise OSError(ctypes.get_errno(), 'no memfd')",
	} {
		code = "import ctypes, os, socket\n" + code
		call[any](t, h, "execute", args{"code": code}, snakepit.Pool("trusted"))
		if result := runCell(t, python, code); result.Error == nil || !strings.Contains(result.Error.Message, "[Errno ") {
			t.Errorf("a cell tries to %s, and gets %v; want the kernel's refusal", action, result.Error)
		}
	}
}

func TestCellThatCrashesIsRolledBack(t *testing.T) {
	t.Parallel()
	h := newMachine(t).launch(t, set("adapter="+interpreter.Adapter)...)
	h.awaitReady(t)
	python := interpreter.New(h, snakepit.Session("ann"))
	// No checkpoint can hold a generator.
	runCell(t, python, "words = ['a']\nnumbers = (n for n in range(9))")

	crashed := runCell(t, python, "import ctypes\nwords.append('b')\nnext(numbers)\nctypes.string_at(0)")
	if crashed.Error == nil || crashed.Error.Type != "Crash" || crashed.State != interpreter.RolledBack {
		t.Errorf("the cell gives %+v, want a crash that is rolled back", crashed)
	}
	want(t, "the variables", runCell(t, python, "words, next(numbers)").Value, "(['a'], 0)")
}
