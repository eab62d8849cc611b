//go:build snakepit_nomcp

package cli

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestMCPCommandWithoutMCPNamesTheTag(t *testing.T) {
	slow.LeanBuild(t)
	t.Parallel()
	h := &fakeHost{}
	o := runOn(t, h, "mcp")
	if o.code == 0 || o.stdout != "" || !strings.Contains(o.stderr, "snakepit_nomcp") || h.closed > 0 {
		t.Errorf("exit %d, %q, %q; it has used %d hosts", o.code, o.stdout, o.stderr, h.closed)
	}
}
