package config

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/snakepit-go/snakepit/host/userfile"
)

// undecodable notes where the file isn't text.
func (r *reader) undecodable(whole Origin, err error) {
	text := err.Error()
	if e, ok := errors.AsType[*userfile.EncodingError](err); ok {
		whole.Line = e.Line
		text = fmt.Sprintf("column %d: %s", e.Column, e.Text)
	}
	r.fault(whole, "", "%s", text)
}

// syntax notes an error of the YAML parser as a fault with a line. The parser names no line for an error in
// the first line, and sometimes names the line before or after the cause.
func (r *reader) syntax(whole Origin, err error) {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	whole.Line = 1
	if rest, ok := strings.CutPrefix(text, "line "); ok {
		line, said, _ := strings.Cut(rest, ": ")
		if n, err := strconv.Atoi(line); err == nil {
			whole.Line, text = n, said
		}
	}
	for _, line := range []int{whole.Line, whole.Line + 1, whole.Line - 1} {
		switch tab := tabIn(lineOf(r.text, line)); {
		case line < 1:
			continue
		case r.strange(line) != "" || r.typo(line) != "":
			whole.Line = line
		case tab > 0:
			whole.Line = line
			text += fmt.Sprintf(" (column %d has a tab, and YAML is indented with spaces)", tab)
		default:
			continue
		}
		break
	}
	r.fault(whole, "", "not YAML: %s", text)
}

// tabIn returns the column of a tab in a line's indentation, or 0 if there is none.
func tabIn(line []byte) int {
	rest := bytes.TrimLeft(line, " ")
	if !bytes.HasPrefix(rest, []byte{'\t'}) {
		return 0
	}
	return len(line) - len(rest) + 1
}

// strange describes a character in a line that looks like YAML's syntax but isn't, as word processors and web
// pages write them. It returns "" if the line has no such character.
func (r *reader) strange(line int) string {
	text := lineOf(r.text, line)
	if i := bytes.Index(text, []byte(" #")); i >= 0 {
		text = text[:i]
	}
	if bytes.HasPrefix(text, []byte("```")) {
		return "the line is Markdown's; delete it"
	}
	inText, column := false, 0
	for _, c := range string(text) {
		column++
		if c == '"' {
			inText = !inText
		}
		switch {
		case inText && c >= ' ': // a text may have any character
		case c > unicode.MaxASCII && unicode.IsSpace(c):
			return fmt.Sprintf("column %d has a no-break space or the like (%U); write a plain one", column, c)
		case strings.ContainsRune(quotes, c) && c > unicode.MaxASCII:
			return fmt.Sprintf("column %d has the typographic quote %c; write a straight one", column, c)
		case c < ' ' && c != '\t' && c != '\r':
			return fmt.Sprintf("column %d has the control character %U; delete it", column, c)
		}
	}
	return ""
}

// lineOf returns a line of a text, counted from 1. The result is empty if there is no such line.
func lineOf(text []byte, line int) []byte {
	for n := 1; n < line; n++ {
		i := bytes.IndexByte(text, '\n')
		if i < 0 {
			return nil
		}
		text = text[i+1:]
	}
	text, _, _ = bytes.Cut(text, []byte{'\n'})
	return text
}
