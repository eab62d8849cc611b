package envbuilder

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/python"
)

// stopTime is how long an interrupted build may take to remove its folder.
const stopTime = 10 * time.Second

// bootstrap reads the program's argument and then its text from standard input, a line of JSON each.
// The argument can have passwords, which other users could read in a command line.
const bootstrap = `import sys,json;line=sys.stdin.buffer.readline;sys.argv[1:]=[line().decode()];exec(json.loads(line()))`

// Builder says how the program is run.
type Builder struct {
	Python   string    // the interpreter
	Dir      string    // the working folder
	Progress io.Writer // gets lines of progress
}

// Ask runs the program with a request, waits for its end, and decodes its answer. The end of ctx
// interrupts the program.
func (b Builder) Ask(ctx context.Context, request, answer any) error {
	var failure struct {
		Error string `json:"error"`
		Hint  string `json:"hint"`
	}
	text, err := b.run(ctx, request)
	err = cmp.Or(err, json.Unmarshal(text, &failure), json.Unmarshal(text, answer))
	switch {
	case ctx.Err() != nil:
		return errdefs.Ended(ctx, "while the environment was built")
	case err != nil:
		return errdefs.Wrap(errdefs.InvalidConfig, err, "%s can't build an environment, which takes Python 3.11 or newer and lists of requirements", b.Python)
	case failure.Error != "":
		e := errdefs.New(errdefs.InvalidConfig, "the environment: %s", failure.Error)
		e.Hint = failure.Hint
		return e
	}
	return nil
}

// Prune removes the unused environments in a folder, and names each in Progress.
func (b Builder) Prune(ctx context.Context, folder string) error {
	return b.Ask(ctx, map[string]string{"prune": folder}, &struct{}{})
}

func (b Builder) run(ctx context.Context, request any) ([]byte, error) {
	var input, output bytes.Buffer
	lines := json.NewEncoder(&input)
	if err := cmp.Or(lines.Encode(request), lines.Encode(python.EnvironmentBuilder())); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, b.Python, "-c", bootstrap) //nolint:gosec // the operator names it
	// The pipe stays open after the input. Its end tells the program that this process is gone.
	alive, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	cmd.Env = variables()
	cmd.Dir = b.Dir
	cmd.Stdout = &output
	cmd.Stderr = b.Progress
	cmd.Cancel = alive.Close
	cmd.WaitDelay = stopTime
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	_, _ = input.WriteTo(alive) // Wait reports a program that has ended early
	err = cmd.Wait()
	return output.Bytes(), err
}

func variables() []string {
	env := slices.DeleteFunc(os.Environ(), func(kv string) bool {
		return strings.HasPrefix(kv, "PYTHONPATH=") || strings.HasPrefix(kv, "SNAKEPIT_") // pip would take its packages for installed ones
	})
	return append(env, "PYTHONSAFEPATH=1", "PIP_DISABLE_PIP_VERSION_CHECK=1", "NO_COLOR=1")
}
