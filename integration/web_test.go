//go:build integration

package integration_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestWebExampleAnswersWithPython(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	site := p.web(t)
	for name, tt := range map[string]struct {
		path, body string
		status     int
		want       string
	}{
		"a flower":                {"classify", `[{"sepal_length": 5, "sepal_width": 3.4, "petal_length": 1.5, "petal_width": 0.2}]`, 200, `"species":"setosa"`},
		"a flower of no size":     {"classify", `[{"sepal_length": 0, "sepal_width": 3.4, "petal_length": 1.5, "petal_width": 0.2}]`, 422, "$.flowers[0].sepal_length"},
		"no JSON":                 {"classify", "setosa", 400, "invalid character"},
		"a table":                 {"summarize", "a,b\n1,x\n3,\n", 200, `[{"column":"a","values":2,"missing":0,"mean":2,"min":1,"max":3},{"column":"b","values":1,"missing":1,"mean":null,"min":null,"max":null}]`},
		"a table with semicolons": {"summarize", "a;b\n1,5;x\n2,5;y\n", 200, `"mean":2,"min":1.5,"max":2.5`},
		"an empty table":          {"summarize", "", 422, "no CSV file"},
		"a table that's too long": {"summarize", strings.Repeat("1\n", 9<<20), 413, "too large"},
	} {
		status, got := request(t, http.MethodPost, site+tt.path, tt.body)
		if status != tt.status || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %d %s, want %d and %s", name, status, got, tt.status, tt.want)
		}
	}
	if status, page := request(t, http.MethodGet, site, ""); status != 200 || strings.Count(page, `<circle class="`) != 150+3 {
		t.Errorf("%d, %d circles: want one for each flower, and three in the legend", status, strings.Count(page, `<circle class="`))
	}
}

// web starts the example, which ends with the test, and returns its address.
func (p *place) web(t *testing.T) string {
	t.Helper()
	example := filepath.Join(p.dir, "web")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", example, "../examples/web").CombinedOutput(); err != nil {
		t.Fatalf("build the example: %v\n%s", err, out)
	}
	adapter, err := filepath.Abs("../examples/web/iris.py")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), commandTimeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, example, "-listen", "127.0.0.1:0", "-adapter", adapter, "-python", program.Python(t))
	cmd.Env, cmd.Dir = p.env, p.dir
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended by itself
		if err := cmd.Wait(); err != nil {
			t.Errorf("the server ended with %v\n%s", err, &stderr)
		}
	})
	var address string
	if _, err := fmt.Fscanf(bufio.NewReader(stdout), "open %s\n", &address); err != nil {
		t.Fatalf("it names no address: %v", err)
	}
	return address
}

func request(t *testing.T, method, url, body string) (status int, answer string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}
