package main

import (
	"fmt"
	"os"
	"strings"
)

// entry is a line of skips.txt: two words, then " # " and the reason.
type entry struct {
	group string // a package of Go, or a module of Python
	test  string
}

// readList reads such a file. Empty lines and comments are left out.
func readList(path string) ([]entry, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var all []entry
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		names, reason, _ := strings.Cut(line, " # ")
		words := strings.Fields(names)
		if len(words) != 2 || strings.TrimSpace(reason) == "" {
			return nil, fmt.Errorf("%s:%d: a line has two words, then \" # \" and the reason", path, i+1)
		}
		all = append(all, entry{group: words[0], test: words[1]})
	}
	return all, nil
}

// covers reports whether a line of skips.txt names a result, or the test that it's a case of.
func (e entry) covers(r result) bool {
	rest, ok := strings.CutPrefix(r.Test, e.test)
	return ok && e.group == r.Package && (rest == "" || rest[0] == '/' || rest[0] == '[')
}
