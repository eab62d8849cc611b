package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const allowedFile = "integration/compat/allowed.txt"

// exception is a line `WHAT # STEP` of allowedFile.
type exception struct {
	what  string
	where string // the list's name and the line's number
}

func readExceptions(root string) ([]exception, error) {
	list, err := os.ReadFile(filepath.Join(root, allowedFile))
	if err != nil {
		return nil, err
	}
	changelog, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	if err != nil {
		return nil, err
	}
	return parseExceptions(string(list), string(changelog))
}

// parseExceptions skips empty lines, and lines that begin with #. The error names each line whose step the changelog's
// newest section lacks.
func parseExceptions(list, changelog string) ([]exception, error) {
	_, sections, _ := strings.Cut(changelog, "\n## ")
	newest, _, _ := strings.Cut(sections, "\n## ")
	var all []exception
	var wrong []error
	for i, line := range strings.Split(list, "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		what, step := cutLast(line, " # ")
		e := exception{what: what, where: fmt.Sprintf("%s:%d", allowedFile, i+1)}
		if step == "" || !strings.Contains(newest, step) {
			wrong = append(wrong, fmt.Errorf("%s: end the line with \" # \" and the words of its step in the newest section of CHANGELOG.md", e.where))
		}
		all = append(all, e)
	}
	return all, errors.Join(wrong...)
}

// without drops the faults that are allowed, and adds one for each exception that allows nothing.
func without(faults []fault, exceptions []exception) []fault {
	left := slices.Clone(faults)
	for _, e := range exceptions {
		named := func(f fault) bool { return f.name == e.what }
		switch {
		case strings.HasPrefix(e.what, editPrefix):
		case slices.ContainsFunc(faults, named):
			left = slices.DeleteFunc(left, named)
		default:
			left = append(left, fault{e.what, "is allowed to differ and doesn't: remove " + e.where})
		}
	}
	return left
}

// cutLast cuts a text at the last sep. Without one, all of the text is before it.
func cutLast(text, sep string) (before, after string) {
	if i := strings.LastIndex(text, sep); i >= 0 {
		return text[:i], text[i+len(sep):]
	}
	return text, ""
}
