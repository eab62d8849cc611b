package output

import (
	"bytes"
	"io"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/hashicorp/go-hclog"
)

// ToolOutput shows what tools print and log, as it comes, beside a progress bar.
type ToolOutput struct {
	w      io.Writer
	logger hclog.Logger // gets log records; nil: they're shown as text

	mu      sync.Mutex   // guards the fields below, w and the bar
	bar     *ProgressBar // nil: none yet
	rune    []byte       // the beginning of a character
	midLine bool         // the last line wasn't ended
}

// NewToolOutput shows output on w. logger, which may be nil, gets the log records.
func NewToolOutput(w io.Writer, logger hclog.Logger) *ToolOutput {
	return &ToolOutput{w: w, logger: logger}
}

// Beside has a progress bar on the same terminal give way. It's called before the bar is shown.
func (o *ToolOutput) Beside(bar *ProgressBar) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.bar = bar
	bar.beside = o
}

// Write implements io.Writer. What drives a terminal is replaced, but for the carriage return of
// progress bars.
func (o *ToolOutput) Write(data []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	text := append(o.rune, data...)
	whole := len(text) - startedRune(text)
	o.rune = bytes.Clone(text[whole:])
	return len(data), o.show(string(text[:whole]))
}

// startedRune is how many bytes at the end of text begin a character that isn't complete.
func startedRune(text []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(text); n++ {
		if tail := text[len(text)-n:]; utf8.RuneStart(tail[0]) {
			if utf8.FullRune(tail) {
				return 0
			}
			return n
		}
	}
	return 0
}

func (o *ToolOutput) show(text string) error {
	if text == "" {
		return nil
	}
	if o.bar != nil {
		o.bar.erase()
	}
	o.midLine = !strings.HasSuffix(text, "\n")
	parts := strings.Split(text, "\r")
	for i := range parts {
		parts[i] = Clean(parts[i])
	}
	_, err := io.WriteString(o.w, strings.Join(parts, "\r"))
	return err
}

// Log takes a log record. As text, a record of the SDK's own loggers begins with "snakepit: ".
func (o *ToolOutput) Log(level hclog.Level, message string, args ...any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.endLine()
	if o.logger != nil {
		o.logger.Log(level, message, args...)
		return
	}
	if len(args) > 1 && isOwn(args[1]) {
		message = "snakepit: " + message
	}
	_ = o.show(strings.TrimRight(strings.ReplaceAll(message, "\r", "\n"), "\n") + "\n") // no one reads it any more
}

// isOwn reports whether a Python logger is the SDK's, and not the one that it gives to tools.
func isOwn(logger any) bool {
	name, _ := logger.(string)
	if name == "snakepit.tool" {
		return false
	}
	return name == "snakepit" || strings.HasPrefix(name, "snakepit.")
}

// End ends a last line that has no end, so that what follows has a line of its own.
func (o *ToolOutput) End() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.endLine()
}

func (o *ToolOutput) endLine() {
	if o.midLine {
		_ = o.show("\n") // no one reads it any more
	}
}

// ToolLog writes what tools print and log as lines of a log.
type ToolLog struct {
	logger hclog.Logger

	mu   sync.Mutex // guards line
	line []byte
}

// maxLogLine bounds what one entry of the log has of a line.
const maxLogLine = 16 << 10

// NewToolLog writes to logger.
func NewToolLog(logger hclog.Logger) *ToolLog { return &ToolLog{logger: logger} }

// Write implements io.Writer.
func (l *ToolLog) Write(data []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for part := range bytes.Lines(data) {
		l.line = append(l.line, part...)
		if l.line[len(l.line)-1] == '\n' || len(l.line) > maxLogLine {
			l.flush()
		}
	}
	return len(data), nil
}

// flush logs the line as a terminal would show it: of a progress bar, the last state.
func (l *ToolLog) flush() {
	line := bytes.TrimRight(l.line, "\r\n")
	line = line[bytes.LastIndexByte(line, '\r')+1:]
	if len(line) > 0 {
		l.logger.Info(strings.ToValidUTF8(string(line), "\uFFFD"))
	}
	l.line = l.line[:0]
}

// Log takes a log record.
func (l *ToolLog) Log(level hclog.Level, message string, args ...any) {
	l.End()
	l.logger.Log(level, message, args...)
}

// End logs a last line that has no end.
func (l *ToolLog) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flush()
}
