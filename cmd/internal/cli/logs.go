package cli

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	logSuffix = ".log"
	logEvery  = 250 * time.Millisecond
)

func (p *program) logsCommand() *cobra.Command {
	l := &logReader{}
	cmd := p.command(&cobra.Command{
		Use:        "logs [WORKER] [-f] [-n N]",
		Short:      "Show what workers wrote to standard error",
		SuggestFor: []string{"lobs", "jogs"}, // These are as near to jobs.
		Long: `Show what a worker wrote to its standard error. Without WORKER, show the lines of all workers, each
with its worker's id in front. Name "shim" as the worker to see the log of the host's guard and
shim.

The lines come from the files in logs/ in the data directory, so this works for dead workers and
dead hosts too. At least the last 4 MiB of each worker are kept.`,
		Example:           "  snakepit logs\n  snakepit logs -f\n  snakepit logs default-1f2e3d4c-1 -n 0 | less",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: p.completeLog,
	}, func(ctx context.Context, args []string) error {
		dir, err := p.logDir()
		if err != nil {
			return err
		}
		return p.logs(ctx, dir, args, *l)
	})
	cmd.Flags().BoolVarP(&l.follow, "follow", "f", false, "print new lines too, until Ctrl-C")
	cmd.Flags().IntVarP(&l.lines, "lines", "n", 40, "last `N` lines of each worker (default 40); 0: all")
	return cmd
}

// logLine is a line as `logs -o json` shows it.
type logLine struct {
	Line   string `json:"line" doc:"the line, without its end"`
	Worker string `json:"worker" doc:"id of the worker that wrote it; shim: the host's guard and shim"`
}

// logReader says what to show of each log.
type logReader struct {
	follow bool
	lines  int // 0: all
	show   func(worker string, line []byte) error
}

func (p *program) logs(ctx context.Context, dir string, workers []string, l logReader) error {
	l.show = p.logPrinter(len(workers) == 0)
	if len(workers) > 0 {
		if err := checkLog(dir, workers[0]); err != nil {
			return err
		}
	}
	return l.run(ctx, func() []string {
		if len(workers) > 0 {
			return []string{filepath.Join(dir, workers[0]+logSuffix)}
		}
		return logFiles(dir)
	})
}

// logPrinter returns a function that prints one line. A file gets the line as it is. Where the output
// may reach a terminal, the line is cleaned, so that it can't drive the terminal.
func (p *program) logPrinter(prefixed bool) func(worker string, line []byte) error {
	shown := output.MayReachTerminal(p.stdout)
	return func(worker string, line []byte) error {
		text := string(line)
		if p.json() {
			return output.JSONLine(p.stdout, logLine{text, worker})
		}
		if prefixed {
			text = worker + " | " + text
		}
		if shown {
			text = output.Clean(strings.TrimSuffix(text, "\r"))
		}
		_, err := io.WriteString(p.stdout, text+"\n")
		return err
	}
}

// checkLog fails with worker_not_found where a worker has no log.
func checkLog(dir, worker string) error {
	names := logNames(dir)
	if slices.Contains(names, worker) {
		return nil
	}
	missing := errdefs.New(errdefs.WorkerNotFound, "worker %q has no log in %s", output.Clip(worker), dir)
	missing.Hint = nearest.Hint(worker, slices.Values(names))
	return missing
}

// logFiles returns the paths of the logs in dir, with the most recently written log last.
func logFiles(dir string) []string {
	written := map[string]time.Time{}
	for _, name := range logNames(dir) {
		path := filepath.Join(dir, name+logSuffix)
		if st, err := os.Stat(path); err == nil {
			written[path] = st.ModTime()
		}
	}
	return slices.SortedFunc(maps.Keys(written), func(a, b string) int {
		if c := written[a].Compare(written[b]); c != 0 {
			return c
		}
		return strings.Compare(a, b)
	})
}

func logNames(dir string) []string {
	entries, _ := os.ReadDir(dir) // no folder, no logs
	var names []string
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), logSuffix); ok && e.Type().IsRegular() {
			names = append(names, name)
		}
	}
	return names
}

func (p *program) completeLog(_ *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names []cobra.Completion
	if dir, err := p.logDir(); err == nil && len(args) == 0 {
		for _, name := range logNames(dir) {
			if strings.HasPrefix(name, word) {
				names = append(names, name)
			}
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// run shows the logs that list names. With follow it continues with new lines and new logs.
func (l logReader) run(ctx context.Context, list func() []string) error {
	open := map[string]*openLog{}
	defer func() {
		for _, o := range open {
			o.close()
		}
	}()
	every := time.NewTicker(logEvery)
	defer every.Stop()
	for first := true; ; first = false {
		if err := l.look(open, list(), first); err != nil {
			return err
		}
		if !l.follow {
			return flushLogs(open, l.show)
		}
		select {
		case <-every.C:
		case <-ctx.Done():
			return nil // Ctrl-C is the usual way to end --follow
		}
	}
}

// look shows the new lines. It begins with the open logs, since one of them may just have been put
// aside, and then opens the other logs.
func (l logReader) look(open map[string]*openLog, paths []string, first bool) error {
	for _, path := range slices.Sorted(maps.Keys(open)) {
		if err := open[path].rest(l.show); err != nil {
			return err
		}
	}
	for _, path := range paths {
		if open[path] != nil {
			continue
		}
		open[path] = &openLog{path: path, worker: strings.TrimSuffix(filepath.Base(path), logSuffix)}
		if err := l.begin(open[path], first); err != nil {
			return err
		}
	}
	return nil
}

// begin shows the last lines of a log that is there at the first look. It shows all lines of a log
// that came later.
func (l logReader) begin(o *openLog, first bool) error {
	var last [][]byte
	keep := func(_ string, line []byte) error {
		last = append(last, bytes.Clone(line))
		if l.lines > 0 && first && len(last) > l.lines {
			last = last[1:]
		}
		return nil
	}
	if err := errors.Join(o.earlier(keep), o.rest(keep)); err != nil {
		return err
	}
	for _, line := range last {
		if err := l.show(o.worker, line); err != nil {
			return err
		}
	}
	return nil
}

func flushLogs(open map[string]*openLog, show func(string, []byte) error) error {
	for _, path := range slices.Sorted(maps.Keys(open)) {
		if err := open[path].flush(show); err != nil {
			return err
		}
	}
	return nil
}

// openLog is a log that is read line by line, across its rotations.
type openLog struct {
	path, worker string

	file    *os.File // nil: not there yet
	reader  *bufio.Reader
	partial []byte // a line whose end hasn't been written
}

// maxLogLine bounds a line without an end.
const maxLogLine = 1 << 20

// rest reads all that's there. A file that was put aside is read to its end before
// its successor.
func (o *openLog) rest(show func(string, []byte) error) error {
	for {
		if o.file == nil && !o.open() {
			return nil
		}
		moved := o.moved() // before the read: what comes later is in the next file
		if err := o.lines(show); err != nil {
			return err
		}
		if !moved {
			return nil
		}
		o.close()
	}
}

// earlier reads the file that was put aside before the current file. The current file is opened first.
// If it's put aside meanwhile, both are the same file, and earlier reads nothing.
func (o *openLog) earlier(show func(string, []byte) error) error {
	old := &openLog{path: o.path + ".1", worker: o.worker}
	defer old.close()
	if !o.open() || !old.open() || sameFile(o.file, old.file) {
		return nil
	}
	return errors.Join(old.lines(show), old.flush(show))
}

func sameFile(a, b *os.File) bool {
	x, err := a.Stat()
	y, yerr := b.Stat()
	return err == nil && yerr == nil && os.SameFile(x, y)
}

func (o *openLog) open() bool {
	f, err := os.Open(o.path)
	if err != nil {
		return false // removed, or between two names
	}
	o.file = f
	o.reader = bufio.NewReader(f)
	return true
}

func (o *openLog) moved() bool {
	here, err := o.file.Stat()
	if err != nil {
		return false
	}
	there, err := os.Stat(o.path)
	replaced := err == nil && !os.SameFile(here, there)
	return errors.Is(err, fs.ErrNotExist) || replaced
}

func (o *openLog) lines(show func(string, []byte) error) error {
	for {
		part, err := o.reader.ReadSlice('\n')
		o.partial = append(o.partial, part...)
		if bytes.HasSuffix(part, []byte("\n")) || len(o.partial) >= maxLogLine {
			if err := o.flush(show); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

// flush gives a line, whether its end has come or not.
func (o *openLog) flush(show func(string, []byte) error) error {
	if len(o.partial) == 0 {
		return nil
	}
	line := bytes.TrimSuffix(o.partial, []byte("\n"))
	err := show(o.worker, line)
	o.partial = o.partial[:0]
	return err
}

func (o *openLog) close() {
	if o.file != nil {
		_ = o.file.Close() // it was only read
		o.file = nil
	}
}
