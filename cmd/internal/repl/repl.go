package repl

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/term"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/cmd/internal/input"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// REPL runs the cells of one input.
type REPL struct {
	In       io.Reader
	Out, Err io.Writer
	// Cell runs a cell, and gives its chunks and then its result, as msgpack.
	Cell func(ctx context.Context, code string) iter.Seq2[[]byte, error]
	Save string // the folder for pictures; empty: the current one
	JSON bool   // each result is printed as one line of JSON, and nothing else

	keyboard *keyboard // nil: In is no terminal
	midLine  bool      // the output doesn't end with a line's end
	failed   int       // how many cells have ended with an error
	exit     *string   // the argument of sys.exit; nil: no cell has called that
}

// Run returns at the input's end, at exit, quit or sys.exit, or when ctx ends.
func (r *REPL) Run(ctx context.Context) error {
	in, isFile := r.In.(*os.File)
	if !isFile || !output.IsTerminal(in) || !output.IsTerminal(r.Out) {
		return r.loop(ctx, (&script{in: bufio.NewReader(r.In)}).cell)
	}
	fd := int(in.Fd())
	was, err := term.MakeRaw(fd)
	if err != nil {
		return fmt.Errorf("set up the terminal: %w", err)
	}
	defer term.Restore(fd, was) //nolint:errcheck // the terminal may be gone
	k := newKeyboard(r.Out)
	k.SetBracketedPasteMode(withPaste)
	defer k.SetBracketedPasteMode(!withPaste)
	var left sync.WaitGroup // nobody waits for it
	left.Go(func() { k.listen(in) })
	r.keyboard, r.Out = k, k
	if output.IsTerminal(r.Err) {
		r.Err = k
	}
	r.note("Ctrl-C stops a cell, and Ctrl-D leaves. An empty line ends a block.")
	return r.loop(ctx, func() (string, error) {
		if width, height, err := term.GetSize(fd); err == nil && width > 0 {
			_ = k.SetSize(width, height) // ReadLine reports a terminal that is gone
		}
		return k.cell()
	})
}

const withPaste = true

func (r *REPL) loop(ctx context.Context, next func() (string, error)) error {
	for {
		code, err := input.Read(ctx, next)
		word := strings.TrimSpace(code)
		if errors.Is(err, io.EOF) || slices.Contains([]string{"exit", "quit", "exit()", "quit()"}, word) {
			return r.outcome()
		}
		if err == nil && word != "" {
			err = r.run(ctx, code)
		}
		if err != nil {
			return err
		}
		if r.exit != nil {
			return r.outcome()
		}
	}
}

// outcome fails after sys.exit with a status, and if a cell from a pipe has failed.
func (r *REPL) outcome() error {
	if r.exit != nil && !isCleanExit(*r.exit) {
		return errdefs.New(errdefs.PythonException, "a cell has called sys.exit(%s)", names.Cut(*r.exit))
	}
	if r.keyboard == nil && r.failed > 0 {
		return errdefs.New(errdefs.PythonException, "%d of the cells have ended with an error", r.failed)
	}
	return nil
}

func isCleanExit(status string) bool {
	return slices.Contains([]string{"", "0", "None", "False"}, status)
}

// count notes how a cell has ended. An exit isn't shown as an error, since outcome tells of it.
func (r *REPL) count(result *interpreter.Result) {
	switch e := result.Error; {
	case e == nil:
	case e.Type == "SystemExit":
		r.exit = &e.Message
		result.Error = nil
	default:
		r.failed++
	}
}

// run runs a cell. On a terminal, only the end of ctx or a host without an interpreter ends the loop.
func (r *REPL) run(ctx context.Context, code string) error {
	if r.keyboard == nil {
		return r.follow(ctx, code)
	}
	cell, cancel := context.WithCancel(ctx)
	defer cancel()
	r.keyboard.interrupt.Store(new(func() { cancel() }))
	defer r.keyboard.interrupt.Store(nil)
	err := r.follow(cell, code)
	r.endLine()
	switch reason := errdefs.ReasonOf(err); {
	case err == nil, ctx.Err() != nil, reason == errdefs.ToolNotFound, reason == errdefs.StartFailed:
		return err
	case cell.Err() != nil:
		r.note("The cell is stopped.")
	default:
		output.PrintError(r.Err, err, r.JSON)
	}
	return nil
}

func (r *REPL) follow(ctx context.Context, code string) error {
	for raw, err := range r.Cell(ctx, code) {
		var chunk interpreter.Result
		if err == nil {
			err = values.Decode(raw, &chunk)
		}
		r.count(&chunk)
		switch isResult := chunk.State != ""; {
		case err != nil:
		case r.JSON && isResult:
			err = (&output.Printer{Out: r.Out, Err: r.Err, JSON: r.JSON}).Chunk(raw)
		case r.JSON:
		case isResult:
			err = r.show(chunk)
		default:
			err = errors.Join(r.print(r.Out, chunk.Stdout), r.print(r.Err, chunk.Stderr))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
