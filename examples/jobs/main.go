// Command jobs starts a service that submits documents to be indexed, kills it halfway, and starts it again. It then
// shows that each document was indexed exactly once. The service is this same program, with the flag -service.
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
	documents = 40
	indexFile = "index.jsonl"
	accepted  = "The service has submitted all documents, and their jobs are on disk."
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
	flag.StringVar(&o.adapter, "adapter", "examples/jobs/index.py", "the adapter's `file`")
	flag.StringVar(&o.folder, "service", "", "be the service, with its data in this `folder`")
	flag.BoolVar(&o.submit, "submit", false, "let the service submit the documents")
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
		return errors.Join(errors.New("the service hasn't submitted its documents"), first.Wait())
	}
	say("%s", accepted)
	for len(indexLines(o.folder)) < documents/2 {
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), first.Wait())
		case <-time.After(10 * time.Millisecond):
		}
	}
	err = first.Process.Kill()
	_ = first.Wait() // It reports the signal.
	say("kill -9 of the service, with %d of %d documents indexed.", len(indexLines(o.folder)), documents)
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
	for n := range documents {
		if runs := bytes.Count(all, []byte(nameOf(n))); runs != 1 {
			return fmt.Errorf("%s was indexed %d times", nameOf(n), runs)
		}
	}
	say("The index has %d lines for %d documents: each was indexed exactly once.", len(lines), documents)
	return nil
}
