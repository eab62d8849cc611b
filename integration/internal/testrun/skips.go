package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// entry is a line of slices.txt or skips.txt: two words, then " # " and the reason.
type entry struct {
	group string // the slice, or the package of a skip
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

// selection gives the flag with which go test runs the tests of a slice. A slice that has no
// entries gets the tests that no entry names, so every test belongs to a slice.
func selection(listed []entry, slice string) []string {
	var own, others []string
	for _, e := range listed {
		if e.group == slice {
			own = append(own, regexp.QuoteMeta(e.test))
		} else {
			others = append(others, regexp.QuoteMeta(e.test))
		}
	}
	switch {
	case len(own) > 0:
		return []string{"-run", "^(" + strings.Join(own, "|") + ")$"}
	case len(others) > 0:
		return []string{"-skip", "^(" + strings.Join(others, "|") + ")$"}
	}
	return nil
}

// covers reports whether a line of skips.txt names a result, or the test that it's a case of.
func (e entry) covers(r result) bool {
	rest, ok := strings.CutPrefix(r.Test, e.test)
	return ok && e.group == r.Package && (rest == "" || rest[0] == '/' || rest[0] == '[')
}
