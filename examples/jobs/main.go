// Command jobs starts a service for meeting notes, kills it halfway through an import, and starts it again. It then
// shows that each part was indexed exactly once. The service is this same program, with the flag -service.
//
//	make jobs
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

const (
	parts     = 40
	indexFile = "index.jsonl"
	accepted  = "The service has split a transcript, and the jobs are on disk."
	patience  = 2 * time.Minute
)

// options are what the flags say.
type options struct {
	python, adapter, folder string
	submit                  bool
}

func main() {
	var o options
	flag.StringVar(&o.python, "python", ".venv/bin/python", "an `interpreter` with the SDK")
	flag.StringVar(&o.adapter, "adapter", "examples/jobs/notes.py", "the adapter's `file`")
	flag.StringVar(&o.folder, "service", "", "be the service, with its data in this `folder`")
	flag.BoolVar(&o.submit, "submit", false, "let the service upload the transcript")
	flag.Parse()
	run := demonstrate
	if o.folder != "" {
		run = serve
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "jobs:", err)
		os.Exit(1)
	}
}

func say(format string, args ...any) { _, _ = fmt.Fprintf(os.Stdout, format+"\n", args...) }

func demonstrate(ctx context.Context, o options) (err error) {
	o.folder, err = os.MkdirTemp("", "spj-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.folder)) }()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := killHalfway(ctx, o); err != nil {
		return err
	}
	say("The service starts again, and submits nothing.")
	second := service(ctx, o)
	second.Stdout = os.Stdout
	if err := second.Run(); err != nil {
		return fmt.Errorf("the second service: %w", err)
	}
	return checkIndex(o.folder)
}

func service(ctx context.Context, o options, more ...string) *exec.Cmd {
	args := append([]string{"-service", o.folder, "-python", o.python, "-adapter", o.adapter}, more...)
	cmd := exec.CommandContext(ctx, os.Args[0], args...) //nolint:gosec // it's this program
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	return cmd
}

func killHalfway(ctx context.Context, o options) error {
	first := service(ctx, o, "-submit")
	output, err := first.StdoutPipe()
	if err != nil {
		return err
	}
	if err := first.Start(); err != nil {
		return err
	}
	if line, _ := bufio.NewReader(output).ReadString('\n'); line != accepted+"\n" { // Wait has the cause.
		return errors.Join(errors.New("the service hasn't uploaded its transcript"), first.Wait())
	}
	say("%s", accepted)
	for len(indexLines(o.folder)) < parts/2 {
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), first.Wait())
		case <-time.After(10 * time.Millisecond):
		}
	}
	err = first.Process.Kill()
	_ = first.Wait() // It reports the signal.
	say("kill -9 of the service, with %d of %d parts indexed.", len(indexLines(o.folder)), parts)
	return err
}

// indexLines has a line for each run of the tool.
func indexLines(folder string) [][]byte {
	text, _ := os.ReadFile(filepath.Join(folder, indexFile)) // The first run makes the file.
	return bytes.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

func checkIndex(folder string) error {
	lines := indexLines(folder)
	all := bytes.Join(lines, nil)
	for n := range parts {
		id := fmt.Sprintf("%s/part-%02d", meeting, n)
		if runs := bytes.Count(all, []byte(id)); runs != 1 {
			return fmt.Errorf("%s was indexed %d times", id, runs)
		}
	}
	say("The index has %d lines for %d parts: each was indexed exactly once.", len(lines), parts)
	return nil
}
