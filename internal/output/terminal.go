package output

import (
	"bytes"
	"io"
	"os"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/safetext"
)

// MayReachTerminal reports whether people may read what is written there. A pipe often ends in a
// terminal, as with `| tail`, and nothing behind it makes text safe. So messages and logs are made
// safe for a pipe too, as journalctl does; a file gets every byte.
func MayReachTerminal(stream any) bool {
	if f, ok := stream.(interface{ Stat() (os.FileInfo, error) }); ok {
		st, err := f.Stat()
		return err != nil || !st.Mode().IsRegular()
	}
	return false
}

// LogWriter writes entries of a log to w, each in one call, so that none drives a terminal.
type LogWriter struct{ W io.Writer }

// Write implements io.Writer.
func (l LogWriter) Write(entry []byte) (int, error) {
	safe := entry
	switch {
	case !bytes.ContainsFunc(entry, names.DrivesTerminal) && utf8.Valid(entry):
	case entry[0] == '{':
		safe = safetext.EscapeJSON(entry)
	default:
		safe = []byte(Clean(string(entry)))
	}
	if _, err := l.W.Write(safe); err != nil {
		return 0, err
	}
	return len(entry), nil
}
