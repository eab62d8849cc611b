//go:build integration && linux

package integration_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// guideTimeout is the time in which a new user is promised a tested adapter.
const guideTimeout = 10 * time.Minute

// TestGuidesWorkAsWritten begins each page in an empty folder, with empty caches.
func TestGuidesWorkAsWritten(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, prepare := range map[string]func(*place, *testing.T){
		"README.md":               (*place).useOurEnvironment,
		"docs/adapters.md":        (*place).usePlainPython,
		"docs/environments.md":    (*place).useUV,
		"docs/sessions.md":        (*place).useOurEnvironment,
		"docs/interpreter.md":     (*place).useOurEnvironmentAndAnIndex,
		"docs/models.md":          (*place).useOurEnvironment,
		"docs/testing.md":         (*place).useOurEnvironment,
		"docs/http.md":            (*place).useOurEnvironment,
		"docs/mcp.md":             (*place).useOurEnvironment,
		"docs/migrating.md":       (*place).useOurEnvironment,
		"docs/operations.md":      (*place).useOurEnvironment,
		"docs/security.md":        (*place).useOurEnvironment,
		"docs/troubleshooting.md": (*place).useOurEnvironment,
		"docs/telemetry.md":       (*place).useOurEnvironment,
		"docs/backup.md":          (*place).useOurEnvironment,
		"docs/upgrading.md":       (*place).useOurEnvironment,
		"docs/deployment.md":      (*place).useOurEnvironment,
		"docs/performance.md":     (*place).useOurEnvironment,
		"docs/jobs.md":            (*place).useOurEnvironment,
		"docs/errors.md":          (*place).useOurEnvironment,
		"docs/guarantees.md":      (*place).useOurEnvironment,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, text := newPlace(t), withFreeAddress(t, page(t, name))
			prepare(p, t)
			p.wantTranscript(t, text)
		})
	}
}

// wantTranscript types a page's commands, and compares what they print.
func (p *place) wantTranscript(t *testing.T, text string) {
	t.Helper()
	got, want := p.shell(t, guideScript(text)), program.Transcript(text)
	if want == "" || !withGaps(want).MatchString(got) {
		t.Errorf("the page has\n%s\nand the commands print\n%s", want, got)
	}
}

// withFreeAddress replaces the manual's HTTP port, which another test or program may be using.
func withFreeAddress(t *testing.T, page string) string {
	t.Helper()
	address := program.FreeAddress(t)
	return strings.NewReplacer("http_listen=9568", "http_listen="+address, "localhost:9568", address).Replace(page)
}

// guideScript writes each block that begins with a file's name, and runs the console blocks.
func guideScript(page string) string {
	var b strings.Builder
	file := regexp.MustCompile(`^# (\S+\.\w+)\n`)
	for _, block := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		if name := file.FindStringSubmatch(block[2]); name != nil {
			b.WriteString("printf %s " + quote(block[2]) + " > " + name[1] + "\n")
		} else if block[1] == "console" {
			b.WriteString(program.Script(block[2]))
		}
	}
	return b.String() + "wait\n"
}

// withGaps matches a text in which … stands for a part of a line, or alone for any lines.
func withGaps(text string) *regexp.Regexp {
	gaps := strings.NewReplacer("\n…\n", "\n(?:.*\n)*", "…", ".*")
	return regexp.MustCompile(`\A` + gaps.Replace(regexp.QuoteMeta(text)) + `\z`)
}

// shell runs a script in this place, and returns all that it prints.
func (p *place) shell(t *testing.T, script string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), guideTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay, cmd.SysProcAttr = p.dir, p.env, time.Second, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	out, _ := cmd.CombinedOutput() // the caller compares it
	return string(out)
}

// usePlainPython leaves the place with the program, and a Python that has neither the SDK nor uv.
func (p *place) usePlainPython(t *testing.T) {
	t.Helper()
	python, err := filepath.EvalSymlinks(program.Python(t))
	if err != nil {
		t.Fatal(err)
	}
	p.link(t, "snakepit", binary)
	p.link(t, "python3", python)
	p.env = append(p.env, "PATH="+p.dir+"/bin:/usr/bin:/bin", "VIRTUAL_ENV=", "CONDA_PREFIX=", "XDG_CACHE_HOME="+p.dir+"/cache", "TMPDIR="+p.dir, "BROWSER=")
}

func (p *place) useUV(t *testing.T) {
	t.Helper()
	p.usePlainPython(t)
	p.link(t, "uv", filepath.Join(program.Root(t), ".bin", "clients", "venv", "bin", "uv"))
}

// useOurEnvironment activates the environment of `make dev`.
func (p *place) useOurEnvironment(t *testing.T) {
	t.Helper()
	bin := filepath.Dir(program.Python(t))
	p.env = append(p.env, "VIRTUAL_ENV="+filepath.Dir(bin), "PATH="+filepath.Dir(binary)+":"+bin+":"+os.Getenv("PATH"), "TMPDIR="+p.dir)
	p.env = append(p.env, "no_proxy=*") // These pages install nothing, and curl must reach the host directly.
}

// useOurEnvironmentAndAnIndex is for a page whose pools install packages.
func (p *place) useOurEnvironmentAndAnIndex(t *testing.T) {
	t.Helper()
	p.useOurEnvironment(t)
	p.env = append(p.env, "no_proxy="+os.Getenv("no_proxy"), "XDG_CACHE_HOME="+p.dir+"/cache")
}

// link puts a program on the PATH of usePlainPython.
func (p *place) link(t *testing.T, name, target string) {
	t.Helper()
	if _, err := os.Stat(target); err != nil {
		t.Fatalf("%v: run `make python-clients`", err)
	}
	_ = os.Mkdir(p.dir+"/bin", 0o700) // the link fails without it
	if err := os.Symlink(target, filepath.Join(p.dir, "bin", name)); err != nil {
		t.Fatal(err)
	}
}
