//go:build integration

package integration_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// What someone types who has just written an adapter.
func TestAnAdapterIsTriedWithoutItsProgram(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	file := filepath.Base(p.adapter(t, "trial.py"))
	p.env = append(p.env, "SNAKEPIT_PYTHON="+program.Python(t))
	for _, c := range []struct {
		line           string
		code           int
		stdout, stderr string
	}{
		{"tools trial.py", 0, "spell", ""},
		{"call trial.py spell --word hi", 1, "", "--host-tool heard=JSON"},
		{"call trial.py spell --word hi --upper-case --host-tool heard=[1]", 0, "1", `heard {"word":"HI"}`},
		{`call trial.py:Trial spell {"word":"hi"} --host-tool heard`, 0, "null", `heard {"word":"hi"}`},
		{"call trial.py spell --wrod hi", 2, "", "did you mean --word?"},
	} {
		o := p.run(t, strings.Fields(c.line)...)
		if o.code != c.code || !strings.Contains(o.stdout, c.stdout) || !strings.Contains(o.stderr, c.stderr) {
			t.Errorf("%s: exit %d, stdout %q, stderr %q", c.line, o.code, o.stdout, o.stderr)
		}
	}
	p.serve(t, file)
	if o := p.run(t, "call", "spell", "word=hi", "--host-tool", "heard=2"); o.code != 0 || o.stdout != "2\n" || o.stderr != `heard {"word":"hi"}`+"\n" {
		t.Errorf("on a running host: exit %d, stdout %q, stderr %q", o.code, o.stdout, o.stderr)
	}
	if o := p.run(t, "call", "spell", "word=hi"); o.code != 1 || !strings.Contains(o.stderr, "tool_not_found") {
		t.Errorf("after its call the stand-in is still there: exit %d, stdout %q, stderr %q", o.code, o.stdout, o.stderr)
	}
}
