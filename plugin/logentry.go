package plugin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sort"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/names"
)

// Bounds of the log entry that is made of one line of a worker's standard error.
const (
	maxFields = 32
	maxKey    = 64
	maxValue  = 1 << 10
)

// logEntry is one line of standard error.
type logEntry struct {
	level   hclog.Level
	message string
	lines   string // the message with its line breaks
	fields  []any  // key, value, key, value
	module  string // the SDK's logger; empty for a line that is no record
	tool    string // of the call that has written the record
}

// parseEntry reads a line that a worker wrote to standard error. hclog's JSON is
// taken apart; everything else, broken JSON included, is a message at debug
// level. go-plugin's own parser panics on {"@message":123}, so it never gets a line.
func parseEntry(line []byte) logEntry {
	e := logEntry{level: hclog.Debug}
	fields, message, isRecord := decodeRecord(line)
	if isRecord {
		e.level, e.fields = levelOf(fields), fieldsOf(fields)
		e.module, _ = fields["@module"].(string)
		e.tool, _ = fields["tool"].(string)
	} else {
		message = string(line)
	}
	e.lines = cleanLines(message, maxLine)
	e.message = strings.ReplaceAll(e.lines, "\n", " ")
	return e
}

// logTo writes the entry as one line. Only the web page gets its line breaks.
func (e logEntry) logTo(logger recordLogger) {
	if keeper, ok := logger.(lineKeeper); ok {
		keeper.LogLines(e.level, e.lines, e.fields...)
		return
	}
	logger.Log(e.level, e.message, e.fields...)
}

// decodeRecord reads a line of hclog's JSON.
func decodeRecord(line []byte) (fields map[string]any, message string, ok bool) {
	if !bytes.HasPrefix(line, []byte("{")) {
		return nil, "", false
	}
	dec := json.NewDecoder(bytes.NewReader(line))
	dec.UseNumber()
	if dec.Decode(&fields) != nil {
		return nil, "", false
	}
	message, ok = fields["@message"].(string)
	return fields, message, ok
}

func levelOf(fields map[string]any) hclog.Level {
	if name, ok := fields["@level"].(string); ok {
		if l := hclog.LevelFromString(name); l != hclog.NoLevel {
			return l
		}
	}
	return hclog.Info
}

func fieldsOf(m map[string]any) []any {
	keys := make([]string, 0, len(m))
	for k := range m {
		if !strings.HasPrefix(k, "@") {
			keys = append(keys, k)
		}
	}
	sort.Strings(keys)
	if len(keys) > maxFields {
		keys = keys[:maxFields]
	}
	fields := make([]any, 0, 2*len(keys))
	for _, k := range keys {
		fields = append(fields, clean(k, maxKey), clean(fmt.Sprint(m[k]), maxValue))
	}
	return fields
}

// clean makes text safe to print: valid UTF-8, nothing that drives a terminal, and at most
// limit bytes.
func clean(s string, limit int) string { return strings.ReplaceAll(cleanLines(s, limit), "\n", " ") }

// cleanLines does what clean does, but keeps line breaks.
func cleanLines(s string, limit int) string {
	if len(s) > limit {
		s = s[:limit] + "…"
	}
	return strings.Map(func(r rune) rune {
		if r != '\n' && names.DrivesTerminal(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "\uFFFD"))
}
