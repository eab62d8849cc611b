package repl

import (
	"bufio"
	"errors"
	"io"
	"strings"
)

// script reads cells from a pipe or a file. Each statement that isn't indented is a cell.
type script struct {
	in    *bufio.Reader
	ahead *string // a line that was read, and belongs to the next cell
}

// cell returns the next cell, or io.EOF.
func (s *script) cell() (string, error) {
	var cell source
	for len(cell.lines) == 0 || !cell.isComplete() {
		line, err := s.line()
		if errors.Is(err, io.EOF) && len(cell.lines) > 0 {
			break
		}
		if err != nil {
			return "", err
		}
		if len(cell.lines) > 0 && !cell.takes(line) {
			s.ahead = &line
			break
		}
		cell.add(line)
	}
	return cell.text(), nil
}

func (s *script) line() (string, error) {
	if line := s.ahead; line != nil {
		s.ahead = nil
		return *line, nil
	}
	line, err := s.in.ReadString('\n')
	if line != "" && errors.Is(err, io.EOF) {
		err = nil
	}
	return strings.TrimRight(strings.TrimPrefix(line, "\uFEFF"), "\r\n"), err
}
