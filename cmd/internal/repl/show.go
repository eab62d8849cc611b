package repl

import (
	"cmp"
	"errors"
	"io"
	"strings"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/values"
)

// show prints a result, but for the output, which has come before.
func (r *REPL) show(result interpreter.Result) error {
	r.endLine()
	var err error
	if result.Value != "" {
		err = r.print(r.Out, result.Value+"\n")
	}
	r.noteUnseen(result.Outputs)
	if e := result.Error; e != nil {
		r.note(strings.TrimRight(cmp.Or(e.Traceback, e.Error()), "\n"))
	}
	for _, note := range result.Notes {
		r.note(note)
	}
	if len(result.NotKept) > 0 {
		r.note("not_kept: " + strings.Join(result.NotKept, ", "))
	}
	return errors.Join(err, r.save(result.Images))
}

func (r *REPL) noteUnseen(outputs []interpreter.Output) {
	var bundles []map[string]string
	for _, o := range outputs {
		bundles = append(bundles, o.Bundle)
	}
	if unseen := media.Unseen(bundles); len(unseen) > 0 {
		r.note("The cell has shown what a terminal can't: " + strings.Join(unseen, ", ") + ". With -o json, it's in outputs.")
	}
}

// save writes pictures into files, and prints their paths.
func (r *REPL) save(pictures []values.File) error {
	if len(pictures) == 0 {
		return nil
	}
	payload, err := values.Encode(pictures)
	if err != nil {
		return err
	}
	folder := cmp.Or(r.Save, ".") + "/"
	return (&output.Printer{Out: r.Out, Err: r.Err, Progress: output.NewProgressBar(io.Discard), Save: folder}).Result(payload)
}

// print writes a cell's text, which may not drive a terminal.
func (r *REPL) print(to io.Writer, text string) error {
	if text == "" {
		return nil
	}
	if r.keyboard != nil || output.MayReachTerminal(to) {
		text = output.Clean(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text))
	}
	r.midLine = !strings.HasSuffix(text, "\n")
	_, err := io.WriteString(to, text)
	return err
}

func (r *REPL) note(line string) {
	_ = r.print(r.Err, line+"\n") // a failed write can't be reported
}

// endLine gives the prompt a line of its own.
func (r *REPL) endLine() {
	if r.midLine && r.keyboard != nil {
		_ = r.print(r.Out, "\n") // the next prompt reports a terminal that is gone
	}
}
