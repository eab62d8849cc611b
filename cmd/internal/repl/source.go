package repl

import (
	"slices"
	"strings"
	"unicode"
)

// source is the lines of a cell that is being read. It knows as much of Python as it takes to find a statement's end.
type source struct {
	lines       []string
	depth       int    // of open brackets
	quote       string // ends the text that is open; empty: none is
	isContinued bool   // the last line ends with a backslash
	hasBlock    bool   // the statement has indented lines, or will have
	isDecorated bool   // the last statement that isn't indented is a decorator
	isMagic     bool   // the lines are the body of a cell magic, which an empty line ends
	nextCell    int    // the first line in the open brackets that looks like a statement; 0: none does
}

func (s *source) text() string { return strings.Join(s.lines, "\n") }

// isOpen reports whether the next line belongs to the last one, whatever it holds.
func (s *source) isOpen() bool { return s.depth > 0 || s.quote != "" || s.isContinued }

// isComplete reports whether no further line can belong to the cell.
func (s *source) isComplete() bool { return !s.isOpen() && !s.hasBlock && !s.isMagic }

// takes reports whether a line goes on with the cell, and doesn't begin the next.
func (s *source) takes(line string) bool {
	goesOn := slices.Contains([]string{"else", "elif", "except", "finally"}, firstWord(line))
	return s.isMagic || s.isOpen() || s.isDecorated || goesOn || !beginsStatement(line)
}

func (s *source) add(line string) {
	if s.isMagic || (s.isComplete() && strings.HasPrefix(line, "%%")) {
		s.isMagic = strings.TrimSpace(line) != ""
		s.lines = append(s.lines, line)
		return
	}
	if s.depth == 0 {
		s.nextCell = 0
	} else if s.nextCell == 0 && s.quote == "" && beginsStatement(line) && !strings.ContainsAny(line[:1], ")]}") {
		s.nextCell = len(s.lines)
	}
	if !s.isOpen() && beginsStatement(line) {
		s.isDecorated = line[0] == '@'
		isCompound := slices.Contains([]string{"if", "for", "while", "try"}, firstWord(line))
		s.hasBlock = s.hasBlock || s.isDecorated || isCompound
	}
	s.lines = append(s.lines, line)
	code := strings.TrimSpace(s.scan(line))
	s.isContinued = strings.HasSuffix(code, `\`)
	if len(s.quote) == 1 && !s.isContinued { // Python reports the text that doesn't end.
		s.quote, s.depth = "", 0
	}
	s.hasBlock = s.hasBlock || (!s.isOpen() && strings.HasSuffix(code, ":"))
}

// giveBack takes off the statements that follow a bracket which is never closed, and returns their lines.
func (s *source) giveBack() (rest []string) {
	if s.depth > 0 && s.nextCell > 0 {
		s.lines, rest = s.lines[:s.nextCell], s.lines[s.nextCell:]
	}
	return rest
}

// scan follows the brackets and texts of a line, and returns the line without its comment.
func (s *source) scan(line string) string {
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case s.quote != "" && c == '\\':
			i++
		case s.quote != "" && strings.HasPrefix(line[i:], s.quote):
			i += len(s.quote) - 1
			s.quote = ""
		case s.quote != "":
		case c == '#':
			return line[:i]
		case c == '"' || c == '\'':
			s.quote = string(c)
			if triple := strings.Repeat(s.quote, 3); strings.HasPrefix(line[i:], triple) {
				s.quote = triple
				i += 2
			}
		case c == '(' || c == '[' || c == '{':
			s.depth++
		case c == ')' || c == ']' || c == '}':
			s.depth = max(s.depth-1, 0)
		}
	}
	return line
}

// beginsStatement reports whether a line is neither empty, nor indented, nor a comment.
func beginsStatement(line string) bool { return line != "" && !strings.ContainsAny(line[:1], " \t#") }

func firstWord(line string) string {
	end := strings.IndexFunc(line, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) && c != '_' })
	if end < 0 {
		return line
	}
	return line[:end]
}
