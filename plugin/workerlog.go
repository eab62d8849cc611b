package plugin

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/shim"
)

// Bounds of what is kept of a worker's standard error.
const (
	tailLines     = 40
	tailLineBytes = 2 << 10
	fatalLines    = 2000
)

// workerLog keeps a worker's standard error: all of it in a bounded file, the last
// lines in memory for errors, and each as an entry of the host's log.
type workerLog struct {
	mainStack mainStack // of a start that has taken too long

	path    string // empty if there's no file
	logger  hclog.Logger
	output  *toolOutput   // gets what the worker prints, in place of logger; if it's nil, logger gets it
	dropped *droppedLines // the launcher's; nil: every line is logged
	onLine  func()        // is called for each line that is logged; may be nil

	isUntrusted bool       // the worker runs code in a sandbox
	allowance   *allowance // nil if it may print without bound

	mu          sync.Mutex // guards the fields below
	tail        []string
	fatal       []string // the lines since the beginning of faulthandler's last report
	beforeFatal []string // the last lines before that report
	lines       int      // how many lines there have been
	memoryLine  int      // the number of the last line that says that memory ran out; zero if no line did

	file *shim.LogFile // only the reading goroutine uses it; nil if there's no file, or the shim writes it
}

// line takes one line of standard error.
func (l *workerLog) line(raw []byte, cut bool) {
	defer l.noteLine()
	e := l.entry(raw)
	if cut {
		e.message += " …"
		e.lines += " …"
	}
	l.remember(e.message)
	l.write(raw)
	if l.dropped != nil && l.dropped.isRepeat(e) {
		return
	}
	if l.output == nil {
		e.logTo(l.logger)
	} else if keeper, ok := l.logger.(lineKeeper); ok && l.bypassesLogger(raw) {
		keeper.Keep(e.level, e.lines, e.fields...)
	}
}

func (l *workerLog) noteLine() {
	if l.onLine != nil {
		l.onLine()
	}
}

// entry reads a line. An untrusted worker can't set the fields that say whose line it is.
func (l *workerLog) entry(raw []byte) logEntry {
	e := parseEntry(raw)
	for i := 0; l.isUntrusted && i < len(e.fields); i += 2 {
		key := strings.Map(plainInKey, fmt.Sprint(e.fields[i]))
		e.fields[i] = key
		switch key {
		case "worker", "pool", "node", "time", "level", "msg":
			e.fields[i] = "claimed_" + key
		}
	}
	return e
}

// plainInKey replaces the characters with which one key could be read as several fields. hclog quotes no key.
func plainInKey(r rune) rune {
	if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '.' || r == '-' {
		return r
	}
	return '_'
}

// lineKeeper is a logger that can remember a line for the web page, without writing it.
type lineKeeper interface {
	Keep(level hclog.Level, message string, pairs ...any)
	// LogLines keeps a message with its line breaks, and writes it as one line.
	LogLines(level hclog.Level, message string, pairs ...any)
}

// bypassesLogger reports whether output shows a line itself. An output without a log gives records to logger.
func (l *workerLog) bypassesLogger(raw []byte) bool {
	_, hasLog := l.output.shared.to.(recordLogger)
	fields, _, isRecord := decodeRecord(raw)
	return hasLog || !isRecord || fields["@module"] == printModule
}

// stdoutLine takes a line of standard output, where a worker should print nothing but its handshake.
func (l *workerLog) stdoutLine(raw []byte, cut bool) {
	defer l.noteLine()
	if l.output != nil {
		end := "\n"
		if cut {
			end = " …\n"
		}
		l.output.write(append(raw[:len(raw):len(raw)], end...))
		return
	}
	l.logger.Debug("stdout", "line", clean(string(raw), maxValue))
}

// gap notes that output is missing here. It's an error, since errors may be among what is missing.
func (l *workerLog) gap(bytes int) {
	const why = "output of the worker was dropped: it came too fast"
	note := fmt.Sprintf("… (%s: %d bytes)", why, bytes)
	l.remember(note)
	if l.output != nil {
		l.output.note(note)
	}
	l.logger.Error(why, "bytes", bytes)
}

// isOfCStack reports whether a line belongs to the stack of C functions, which Python prints at a crash from 3.14 on.
func isOfCStack(line string) bool {
	return strings.HasPrefix(line, `  Binary file "`) || strings.HasPrefix(line, "Current thread's C stack trace")
}

// remember keeps a line for errors. A stack of C functions stays in the log alone, since it would push Python's out.
func (l *workerLog) remember(text string) {
	if isOfCStack(text) {
		return
	}
	if len(text) > tailLineBytes {
		text = text[:tailLineBytes] + "…"
	}
	l.mainStack.take(text)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines++
	if lacksMemory(text) {
		l.memoryLine = l.lines
	}
	if strings.Contains(text, "Fatal Python error: ") {
		l.fatal = []string{text}
		l.beforeFatal = slices.Clone(l.tail[max(0, len(l.tail)-tailLines):])
	} else if len(l.fatal) > 0 && len(l.fatal) < fatalLines {
		l.fatal = append(l.fatal, text)
	}
	l.tail = append(l.tail, text)
	if len(l.tail) > 2*tailLines {
		l.tail = append([]string(nil), l.tail[len(l.tail)-tailLines:]...)
	}
}

// last returns the last lines.
func (l *workerLog) last() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	tail := l.tail[max(0, len(l.tail)-tailLines):]
	return append([]string(nil), tail...)
}

// fatalError returns what faulthandler has printed at a crash, and the last lines before that.
func (l *workerLog) fatalError() (report, before []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.fatal), slices.Clone(l.beforeFatal)
}

// ranOutOfMemory reports whether one of the last lines says that memory ran out. A stack trace
// of every thread may follow such a line.
func (l *workerLog) ranOutOfMemory() bool {
	const stacks = 500
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.memoryLine > 0 && l.lines-l.memoryLine < stacks
}

// write appends to the file, unless the shim writes it. A failure is logged once, and the
// worker goes on without the file.
func (l *workerLog) write(raw []byte) {
	if l.file == nil {
		return
	}
	if err := l.file.Write(append(raw[:len(raw):len(raw)], '\n')); err != nil {
		l.logger.Warn("the worker's log can't be written", "path", l.path, "err", err)
	}
}

// close is called by the reading goroutine at its end.
func (l *workerLog) close() {
	if l.file != nil {
		l.file.Close()
	}
}
