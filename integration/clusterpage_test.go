//go:build integration

package integration_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestTrialOfTheClusterPageWorksWhenPasted runs the page's bash blocks in one shell, which stops at
// the first command that fails. Only the ports differ from the page.
func TestTrialOfTheClusterPageWorksWhenPasted(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	pasted := bashBlocks(page(t, "docs/cluster.md"))
	for _, address := range []string{"127.0.0.1:7071", "127.0.0.1:7072", "127.0.0.1:7073"} {
		pasted = strings.ReplaceAll(pasted, address, program.FreeAddress(t))
	}
	const stopNodesAtExit = "set -e; trap 'kill $(jobs -p) 2> /dev/null || true; wait' EXIT\n"
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-c", stopNodesAtExit+pasted)
	shell.Dir = p.dir
	shell.Env = append(p.env, "VIRTUAL_ENV="+filepath.Dir(filepath.Dir(program.Python(t))), "PATH="+filepath.Dir(binary)+string(os.PathListSeparator)+os.Getenv("PATH"))
	out, err := shell.CombinedOutput()
	counts := regexp.MustCompile(`(?m)^\d+$`).FindAllString(string(out), -1)
	if err != nil || !slices.Equal(counts, []string{"1", "2", "3", "4"}) {
		t.Errorf("%v; want the calls to print 1, 2, 3 and 4, in\n%s", err, out)
	}
}

// bashBlocks joins a page's fenced blocks of bash into one script.
func bashBlocks(page string) string {
	var script strings.Builder
	for _, block := range regexp.MustCompile("(?s)```bash\n(.*?)```").FindAllStringSubmatch(page, -1) {
		script.WriteString(block[1])
	}
	return script.String()
}
