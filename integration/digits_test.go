//go:build integration

package integration_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestDigitsExampleSaysWhatIsWrong(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	for name, tt := range map[string]struct{ args, want []string }{
		"no such interpreter": {[]string{"-adapter", p.digits(t), "-python", "/nonexistent/python"}, []string{"/nonexistent/python"}},
		"no such adapter":     {[]string{"-adapter", "nothing.py", "-python", program.Python(t)}, []string{"nothing.py"}},
		"no epochs":           {[]string{"-adapter", p.digits(t), "-python", program.Python(t), "-epochs", "0"}, []string{"invalid_arguments", "epochs"}},
	} {
		out, err := p.digitsCommand(t, tt.args...).CombinedOutput()
		if err == nil {
			t.Errorf("%s: it ended well", name)
		}
		for _, want := range tt.want {
			if !strings.Contains(string(out), want) {
				t.Errorf("%s: %q isn't in:\n%s", name, want, out)
			}
		}
	}
}

func TestTrainingIsAlikeOnAHostOfItsOwnAndOnALiveOne(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.digits(t)
	own := p.call(t, adapter, "train", "epochs=3", "--stream")
	p.serve(t, adapter)
	live := p.run(t, "call", "train", "epochs=3", "--stream")
	if diff := cmp.Diff(own.stdout, live.stdout); diff != "" || own.code != 0 || live.code != 0 {
		t.Fatalf("exit codes %d and %d, stderr %q and %q, stdout (-own +live):\n%s", own.code, live.code, own.stderr, live.stderr, diff)
	}
	type progress struct {
		Epoch, Epochs int
		Loss          float64
	}
	lines := strings.Split(strings.TrimSpace(own.stdout), "\n")
	if len(lines) != 3 {
		t.Fatalf("%d lines for 3 epochs:\n%s", len(lines), own.stdout)
	}
	first, last := decode[progress](t, lines[0]), decode[progress](t, lines[2])
	if first.Epoch != 1 || last.Epoch != 3 || last.Epochs != 3 || last.Loss >= first.Loss {
		t.Errorf("from %+v to %+v: want epochs 1 to 3 and less loss", first, last)
	}
}

func TestSessionsModelAnswersTheNextCall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.serve(t, p.digits(t), "--workers", "2")
	if out := p.run(t, "call", "evaluate", "--session", "empty"); out.code != 1 || !strings.Contains(out.stderr, "call train in it first") {
		t.Errorf("a session without a model: exit code %d, %q", out.code, out.stderr)
	}
	if out := p.run(t, "call", "train", "epochs=10", "--session", "ann"); out.code != 0 {
		t.Fatalf("train: %s", out.stderr)
	}
	out := p.run(t, "call", "evaluate", "--session", "ann", "-o", "json")
	got := decode[struct {
		Accuracy float64
		Matrix   [][]int
		Picture  *string
	}](t, out.stdout)
	if got.Accuracy < 0.9 || len(got.Matrix) != 10 || got.Picture != nil {
		t.Errorf("accuracy %v, %d rows, picture %v: want above 0.9, 10, and none without a host tool", got.Accuracy, len(got.Matrix), got.Picture)
	}
	blank := strings.Repeat(",0", 64)[1:]
	out = p.run(t, "call", "predict", "--session", "ann", "images:=[["+blank+"]]")
	if digits := decode[[]int](t, out.stdout); len(digits) != 1 {
		t.Errorf("one image, %d digits", len(digits))
	}
	out = p.run(t, "call", "predict", "--session", "ann", "images:=[[1,2]]")
	if out.code != 1 || !strings.Contains(out.stderr, "images[0]") {
		t.Errorf("an image of two pixels: exit code %d, %q; want the path to it", out.code, out.stderr)
	}
}

// digits copies the example's adapter here and returns its path.
func (p *place) digits(t *testing.T) string {
	t.Helper()
	src, err := os.ReadFile(filepath.Join("..", "examples", "digits", "digits.py"))
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(p.dir, "digits.py")
	if err := os.WriteFile(path, src, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// digitsCommand builds the example, unless it's there, and says how to run it.
func (p *place) digitsCommand(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	example := filepath.Join(p.dir, "digits")
	if _, err := os.Stat(example); err != nil {
		build := exec.CommandContext(t.Context(), "go", "build", "-o", example, "../examples/digits")
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("build the example: %v\n%s", err, out)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, example, args...)
	cmd.Env, cmd.Dir = p.env, p.dir
	return cmd
}
