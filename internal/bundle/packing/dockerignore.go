package packing

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

// dockerIgnore is a folder's .dockerignore, whose rules differ from Git's. The zero value lists nothing.
type dockerIgnore struct {
	matcher *patternmatcher.PatternMatcher
}

func readDockerIgnore(root string) (d dockerIgnore, err error) {
	file := filepath.Join(root, ".dockerignore")
	text, err := readIgnoreFile(file)
	if err != nil {
		return d, err
	}
	lines, err := ignorefile.ReadAll(strings.NewReader(text))
	if err == nil {
		d.matcher, err = patternmatcher.New(lines)
	}
	if err != nil {
		return d, fmt.Errorf("%s: %w", file, err)
	}
	return d, nil
}

// lists is false for a folder from which a line may take something in again.
func (d dockerIgnore) lists(name string, mode fs.FileMode) bool {
	if d.matcher == nil {
		return false
	}
	reachesBelow := func(p *patternmatcher.Pattern) bool {
		return p.Exclusion() && mayMatchBelow(strings.Split(filepath.ToSlash(p.String()), "/"), strings.Split(name, "/"))
	}
	if mode.IsDir() && slices.ContainsFunc(d.matcher.Patterns(), reachesBelow) {
		return false
	}
	listed, _ := d.matcher.MatchesOrParentMatches(name) // New has checked the patterns
	return listed
}

func mayMatchBelow(parts, folder []string) bool {
	if len(parts) == 0 || len(folder) == 0 {
		return len(parts) > 0
	}
	return strings.Contains(parts[0], "**") || matches(parts[:1], folder[:1]) && mayMatchBelow(parts[1:], folder[1:])
}
