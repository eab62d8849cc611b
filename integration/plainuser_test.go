//go:build integration && linux

package integration_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

// plainUser is a user other than root, with a Python and a program that it can run.
type plainUser struct {
	Python string            `json:"python"`
	UID    int               `json:"uid"`
	Env    map[string]string `json:"env"`

	program string
}

// newPlainUser returns the test's own user, unless that is root. Subtests should share it, since it may have to copy Python.
func newPlainUser(t *testing.T) plainUser {
	t.Helper()
	folder, copied := openFolder(t)
	script := filepath.Join(program.Root(t), "python", "tests", "plainuser.py")
	out, err := exec.CommandContext(t.Context(), program.Python(t), script, folder).Output()
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}
	u := decode[plainUser](t, string(out))
	u.program = copied
	return u
}

// newPlace returns a place whose commands run as the user, who gets all files that are in it by then. Its TMPDIR is tmp in it.
func (u plainUser) newPlace(t *testing.T) *place {
	t.Helper()
	p := newPlace(t)
	if err := os.Mkdir(filepath.Join(p.dir, "tmp"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.env = append(p.env, "TMPDIR="+filepath.Join(p.dir, "tmp"), "PATH=/usr/bin:/bin")
	for name, value := range u.Env {
		p.env = append(p.env, name+"="+value)
	}
	if u.UID == os.Getuid() {
		return p
	}
	p.prepare = func(cmd *exec.Cmd) {
		_ = filepath.WalkDir(p.dir, func(path string, _ fs.DirEntry, _ error) error { // a running host may remove files meanwhile
			_ = os.Lchown(path, u.UID, u.UID)
			return nil
		})
		for i, arg := range cmd.Args {
			if strings.HasPrefix(arg, "python=") {
				cmd.Args[i] = "python=" + u.Python
			}
		}
		cmd.Path, cmd.Args[0] = u.program, u.program
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(u.UID), Gid: uint32(u.UID)}}
	}
	return p
}

// atEachLevel runs a subtest for each level of the sandbox that the machine gives a plain user. knob demands that level.
func atEachLevel(t *testing.T, test func(t *testing.T, p *place, level, knob string)) {
	t.Helper()
	u := newPlainUser(t)
	for level, value := range map[string]string{"landlock": "off", "namespaces": "required"} {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			p := u.newPlace(t)
			if level == "namespaces" {
				u.needNamespaces(t, p)
			}
			test(t, p, level, "sandbox.namespaces="+value)
		})
	}
}

func (u plainUser) needNamespaces(t *testing.T, p *place) {
	t.Helper()
	cmd := p.command(t.Context())
	cmd.Path, cmd.Args = u.Python, []string{u.Python, "-c", "from snakepit._sandbox import namespaces;print(namespaces.problem(),end='')"}
	problem, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	if len(problem) > 0 {
		t.Skipf("this system gives a plain user no namespaces: %s", problem)
	}
}
