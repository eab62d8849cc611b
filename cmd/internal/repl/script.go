package repl

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"
)

// script reads cells from a pipe or a file. Each statement that isn't indented is a cell.
type script struct {
	in    *bufio.Reader
	ahead []string // lines that were read, and belong to later cells
}

// cell returns the next cell, or io.EOF.
func (s *script) cell() (string, error) {
	var cell source
	for len(cell.lines) == 0 || !cell.isComplete() {
		line, err := s.line()
		if errors.Is(err, io.EOF) && len(cell.lines) > 0 {
			s.ahead = cell.giveBack()
			break
		}
		if err != nil {
			return "", err
		}
		if len(cell.lines) > 0 && !cell.takes(line) {
			s.ahead = slices.Insert(s.ahead, 0, line)
			break
		}
		cell.add(line)
	}
	return cell.text(), nil
}

func (s *script) line() (string, error) {
	if len(s.ahead) > 0 {
		line := s.ahead[0]
		s.ahead = s.ahead[1:]
		return line, nil
	}
	line, err := s.in.ReadString('\n')
	if line != "" && errors.Is(err, io.EOF) {
		err = nil
	}
	lines := strings.Split(strings.TrimRight(strings.TrimPrefix(line, "\uFEFF"), "\r\n"), "\r")
	s.ahead = lines[1:]
	return lines[0], err
}
