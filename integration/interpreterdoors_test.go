//go:build integration && linux

package integration_test

import (
	"bytes"
	"context"
	"image/png"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// writerFunc is a function as an io.Writer.
type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}

func TestGoPackageUsesEveryToolOfTheInterpreter(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c := dial(t, newPlace(t).serve(t, interpreter.Adapter, "--set", "host_tools=seen", "--set", "adapter_args.preload="))
	py := interpreter.New(c, snakepit.Session("ann"), snakepit.Strict())
	seen := make(chan struct{})
	for _, name := range []string{"seen", "secret"} {
		if err := snakepit.Handle(ctx, c, name, func(context.Context, struct{}) (int, error) { <-seen; return 7, nil }); err != nil {
			t.Fatal(err)
		}
	}
	for name, content := range map[string][]byte{"in/a.txt": []byte("tea"), "empty": nil} {
		if err := py.PutFile(ctx, name, content); err != nil {
			t.Fatal(err)
		}
	}

	var stderr strings.Builder
	code := "import sys\nprint('first')\nn = host.seen()\nsys.stderr.write('second')\nopen('b', 'w').write(open('in/a.txt').read())\n{'n': [n]}"
	var stdout []byte
	got, err := py.Stream(ctx, code, writerFunc(func(p []byte) {
		stdout = append(stdout, p...)
		if string(stdout) == "first\n" {
			close(seen) // The cell can't end before its first line is here.
		}
	}), &stderr)
	want := map[string]any{"n": []any{int64(7)}}
	if err != nil || got.Err() != nil || got.Stdout != "first\n" || stderr.String() != "second" || got.Value != "{'n': [7]}" || !reflect.DeepEqual(got.Data, want) ||
		!slices.Equal(got.Files, []interpreter.FileEntry{{Name: "b", Size: 3}}) || got.State != interpreter.Kept {
		t.Errorf("%#v, %v; stderr has %q", got, err, &stderr)
	}
	if got, err := py.Run(ctx, "host.secret()"); err != nil || got.Error == nil || !strings.Contains(got.Error.Message, "may not call") {
		t.Errorf("a host tool that isn't listed: %+v, %v", got, err)
	}
	if got, err := interpreter.New(c).Run(ctx, "n"); err != nil || got.Error == nil || got.Error.Type != "NameError" {
		t.Errorf("without a session: %+v, %v", got, err)
	}
	if all, err := py.Variables(ctx); err != nil || !slices.Contains(all, interpreter.Variable{Name: "n", Type: "int", Summary: "7"}) {
		t.Errorf("%+v, %v", all, err)
	}

	if err := py.Reset(ctx); err != nil {
		t.Fatal(err)
	}
	variables, _ := py.Variables(ctx)
	files, _ := py.Files(ctx)
	if content, err := py.File(ctx, "b"); err != nil || string(content) != "tea" || len(variables) > 0 || len(files) != 3 {
		t.Errorf("after a reset: %q, %v, %v, %v", content, err, variables, files)
	}
	if _, err := py.File(ctx, "../tmp"); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
		t.Errorf("a file outside of the folder: %v", err)
	}
}

func TestReplRunsAPipeAndATerminal(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	args := []string{"repl", "--set", "python=" + program.Python(t), "--set", "adapter_args.preload="}
	script := "x = 6\nfor i in range(2):\n    print(i)\n\n    x += i\nimport os; x = 0; os._exit(1)\nx * 6\n1 / 0\n" +
		"from PIL import Image\nhost.price() + host.tax()\nImage.new('RGB', (3, 2))\nimport sys; sys.exit()\nprint('too late')\n"
	out := p.runWithInput(t, script, append(args, "--host-tool", "price=7", "--host-tool", "tax=2")...)
	if out.code != 1 || strings.Contains(out.stdout, "too late") || !strings.Contains(out.stderr, "2 of the cells") {
		t.Errorf("%+v", out)
	}
	if !strings.HasPrefix(out.stdout, "0\n1\n42\n9\n") || !strings.Contains(out.stderr, "Crash") || !strings.Contains(out.stderr, "ZeroDivisionError") {
		t.Errorf("%+v", out)
	}
	wantPicture(t, filepath.Join(p.dir, "image-1.png"))

	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	typist := exec.CommandContext(ctx, program.Python(t), slices.Concat([]string{p.adapter(t, "typist.py"), binary}, args)...)
	typist.Env, typist.Dir = p.env, p.dir
	if screen, err := typist.CombinedOutput(); err != nil {
		t.Errorf("%v\n%q", err, screen)
	}
}

func wantPicture(t *testing.T, file string) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err == nil {
		_, err = png.Decode(bytes.NewReader(content))
	}
	if err != nil {
		t.Errorf("the picture: %v", err)
	}
}

func TestMCPClientGetsThePlotsOfItsOwnInterpreter(t *testing.T) {
	slow.System(t)
	d := doors{place: newPlace(t)}
	command := d.command(t.Context(), "mcp", interpreter.Adapter, "--set", "python="+program.Python(t))
	d.foreign(t).exec(t, "python", append([]string{"mcp_interpreter.py"}, command.Args...)...)
}

func TestInterpreterExampleDrawsItsChartAfterACrash(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	example := filepath.Join(p.dir, "example")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", example, "../examples/interpreter").CombinedOutput(); err != nil {
		t.Fatalf("build the example: %v\n%s", err, out)
	}
	csv, err := filepath.Abs("../examples/interpreter/sales.csv")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), example, "-python", program.Python(t), "-csv", csv)
	cmd.Env, cmd.Dir = p.env, p.dir
	out, err := cmd.CombinedOutput()
	for _, want := range []string{"10 sales\n", "'Assam': 600.0", "(state: rolled_back)"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%v; the output lacks %q:\n%s", err, want, out)
		}
	}
	wantPicture(t, filepath.Join(p.dir, "chart.png"))
}
