package packing

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

// dockerIgnore is a folder's .dockerignore, whose rules differ from Git's. The zero value lists nothing.
type dockerIgnore struct {
	lines   []string
	matcher *patternmatcher.PatternMatcher
}

func readDockerIgnore(root string) (d dockerIgnore, err error) {
	file := filepath.Join(root, ".dockerignore")
	text, err := readIgnoreFile(file)
	if err != nil {
		return d, err
	}
	lines, err := ignorefile.ReadAll(strings.NewReader(text))
	if err != nil {
		return d, fmt.Errorf("%s: %w", file, err)
	}
	for _, line := range lines { // The matcher finds some faults only when it uses a line.
		if _, err := patternmatcher.MatchesOrParentMatches("any", []string{strings.TrimPrefix(line, "!")}); err != nil || line == "!" {
			return d, fmt.Errorf("%s: the line %q is no valid pattern; folders are separated by /", file, line)
		}
	}
	return newDockerIgnore(lines), nil
}

func newDockerIgnore(lines []string) dockerIgnore {
	matcher, _ := patternmatcher.New(lines) // readDockerIgnore has checked the lines
	return dockerIgnore{lines: lines, matcher: matcher}
}

// lists reports whether a path is left out, by its own name or by that of a folder above it.
func (d dockerIgnore) lists(name string) bool {
	if d.matcher == nil {
		return false
	}
	listed, _ := d.matcher.MatchesOrParentMatches(name) // readDockerIgnore has checked the lines
	return listed
}

// mayKeepBelow reports whether a line may take something in again from a listed folder.
func (d dockerIgnore) mayKeepBelow(folder string) bool {
	return slices.ContainsFunc(d.lines, func(line string) bool {
		kept, keeps := strings.CutPrefix(line, "!")
		return keeps && mayMatchBelow(strings.Split(kept, "/"), strings.Split(folder, "/"))
	})
}

// without returns the lines that don't list a folder as a whole.
func (d dockerIgnore) without(folder string) dockerIgnore {
	listsFolder := func(line string) bool { return newDockerIgnore([]string{line}).lists(folder) }
	return newDockerIgnore(slices.DeleteFunc(slices.Clone(d.lines), listsFolder))
}

func mayMatchBelow(parts, folder []string) bool {
	if len(parts) == 0 || len(folder) == 0 {
		return len(parts) > 0
	}
	return strings.Contains(parts[0], "**") || matches(parts[:1], folder[:1]) && mayMatchBelow(parts[1:], folder[1:])
}
