//go:build integration

package integration_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// TestALongExceptionReachesClientsInAnyLanguage calls a tool that fails at length, with Python's
// grpcio: it refuses trailers that are too long, and then has no error at all.
func TestALongExceptionReachesClientsInAnyLanguage(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	s := p.serve(t, p.adapter(t, "verbose.py"), "--data-dir", filepath.Join(p.dir, "data"), "-o", "json")
	socket := decode[readyLine](t, s.ready).Socket

	script, err := filepath.Abs("testdata/grpcclient.py")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program.Python(t), script, "unix:"+socket, "fail")
	cmd.Env = p.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	got := decode[map[string]string](t, string(out))
	if got["reason"] != "python_exception" || !strings.HasSuffix(got["type"], "TooMuchError") || !strings.HasPrefix(got["message"], "語") ||
		!strings.Contains(got["traceback"], "raise TooMuchError(msg)") || !strings.HasPrefix(got["text"], "python_exception: ") {
		t.Errorf("grpcio got %v", got)
	}

	c, err := client.Dial(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = snakepit.Call[any](t.Context(), c, "fail", nil)
	if x := errdefs.Of(err).Exception; x == nil || x.Message != strings.Repeat("語", 5000) || len(x.Traceback) < 8<<10 || !strings.Contains(x.Traceback, "raise TooMuchError(msg)") {
		t.Errorf("the Go client got %+v", err)
	}
}

// TestAHostIsReachedWhateverTheNamesOfItsFolders: gRPC reads a socket's path as a part of a URL,
// and takes a comma for the end of an address.
func TestAHostIsReachedWhateverTheNamesOfItsFolders(t *testing.T) {
	p := newPlace(t)
	dir := filepath.Join(p.dir, "a #1? 100%41,b")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	p.env = append(p.env, "XDG_RUNTIME_DIR="+dir, "TMPDIR="+dir)
	data := filepath.Join(dir, "data")
	s := p.serve(t, p.adapter(t, "verbose.py"), "--data-dir", data, "--set", "socket="+filepath.Join(dir, "api.sock"), "-o", "json")
	own, err := filepath.Glob(filepath.Join(p.dir, "a *", "snakepit", "*", "api.sock"))
	if err != nil || len(own) != 1 {
		t.Fatalf("the host's own socket: %q, %v", own, err)
	}
	for _, socket := range []string{decode[readyLine](t, s.ready).Socket, own[0]} {
		c, err := client.Dial(t.Context(), socket)
		if err != nil {
			t.Errorf("client.Dial: %v", err)
			continue
		}
		if got, err := snakepit.Call[string](t.Context(), c, "echo", map[string]any{"text": "here"}); got != "here" {
			t.Errorf("the client got %q, %v", got, err)
		}
		_ = c.Close()
		if got := p.run(t, "call", "echo", "text=here", "--host", socket); got.code != 0 {
			t.Errorf("--host: %s", got.stderr)
		}
	}
	for _, args := range [][]string{{"call", "echo", "text=here"}, {"upgrade"}, {"call", "echo", "text=here"}, {"stop"}} {
		if got := p.run(t, append(args, "--data-dir", data)...); got.code != 0 {
			t.Errorf("snakepit %s: %s", args[0], got.stderr)
		}
	}
}
