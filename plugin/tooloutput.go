package plugin

import (
	"bytes"
	"io"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
)

// recordLogger is an interface that Config.Output may also implement, to get the log records of the
// workers.
type recordLogger interface {
	Log(level hclog.Level, message string, args ...any)
}

// sharedOutput lets all workers write to Config.Output. Two workers never share a line.
type sharedOutput struct {
	to io.Writer

	mu       sync.Mutex // held while to is written
	last     *toolOutput
	lineOpen bool // the last write left its line open
}

// toolOutput passes on what one worker prints, as it comes, and takes out the log records, which
// are lines of JSON on the same stream. It belongs to one goroutine.
type toolOutput struct {
	shared *sharedOutput
	log    *workerLog
	held   []byte // the beginning of what may be a record
}

const (
	// recordStart begins a record. It may follow text whose line wasn't ended, such as a progress bar.
	recordStart = `{"@`
	// maxRecord is the length of the longest record, with room to spare.
	maxRecord = 64 << 10
	// startModule is the SDK's logger for the error of a failed start. Its records are dropped, because
	// the host gets that error directly.
	startModule = "snakepit.start"
	// printModule marks a line that a job has printed. It comes as a record so that it can name its job, and is shown as printed text.
	printModule = "snakepit.print"
)

// Write implements io.Writer. It never fails.
func (o *toolOutput) Write(data []byte) (int, error) {
	rest := append(o.held, data...)
	for len(rest) > 0 {
		begin := bytes.Index(rest, []byte(recordStart))
		if begin < 0 {
			begin = len(rest) - startedRecord(rest)
			o.write(rest[:begin])
			rest = rest[begin:]
			break
		}
		o.write(rest[:begin])
		rest = rest[begin:]
		end := bytes.IndexByte(rest, '\n')
		if end < 0 && len(rest) <= maxRecord {
			break
		}
		if end < 0 {
			end = len(rest) - 1
		}
		if !o.record(rest[:end]) {
			o.write(rest[:end+1])
		}
		o.log.noteLine()
		rest = rest[end+1:]
	}
	o.held = append([]byte(nil), rest...)
	return len(data), nil
}

// startedRecord returns how many bytes at the end of text may be the beginning of a record.
func startedRecord(text []byte) int {
	for n := len(recordStart) - 1; n > 0; n-- {
		if bytes.HasSuffix(text, []byte(recordStart[:n])) {
			return n
		}
	}
	return 0
}

// Close prints what was held back.
func (o *toolOutput) Close() {
	o.write(o.held)
	o.held = nil
}

// note prints a line of the host's own.
func (o *toolOutput) note(text string) {
	o.Close()
	o.shared.mu.Lock()
	unfinished := o.shared.lineOpen
	o.shared.mu.Unlock()
	if unfinished {
		text = "\n" + text
	}
	o.write([]byte(text + "\n"))
}

func (o *toolOutput) write(text []byte) {
	if len(text) == 0 {
		return
	}
	if o.log.isUntrusted { // it may be shown on a terminal
		text = []byte(cleanLines(string(text), len(text)))
	}
	s := o.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lineOpen && s.last != o {
		_, _ = io.WriteString(s.to, "\n") // as below
	}
	_, _ = s.to.Write(text) // its reader may be gone; the worker goes on
	s.last = o
	s.lineOpen = text[len(text)-1] != '\n'
}

// record logs a line if it's a log record, and reports whether it is.
func (o *toolOutput) record(line []byte) bool {
	fields, message, ok := decodeRecord(line)
	if !ok {
		return false
	}
	module, _ := fields["@module"].(string)
	if module == startModule {
		return true
	}
	if module == printModule {
		o.write([]byte(message + "\n"))
		return true
	}
	logger, ok := o.shared.to.(recordLogger)
	if !ok {
		o.log.entry(line).logTo(o.log.logger)
		return true
	}
	args := append([]any{"logger", clean(module, maxValue)}, o.log.entry(line).fields...)
	if o.log.isUntrusted {
		message = clean(message, maxLine)
	}
	o.shared.mu.Lock()
	defer o.shared.mu.Unlock()
	o.shared.lineOpen = false
	logger.Log(levelOf(fields), strings.ToValidUTF8(message, "\uFFFD"), args...)
	return true
}
