package packing

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

const (
	// clutter is left out without a word, since nobody misses it.
	clutter = ".git\n.hg\n.svn\n.jj\n__pycache__\n.mypy_cache\n.pytest_cache\n.ruff_cache\n.ipynb_checkpoints\n.DS_Store\n.#*\n*.swp"
	// private belongs to one machine, or holds its secrets.
	private = ".venv\n.tox\n.nox\n.direnv\n.snakepit\n.env\n.env.*\n.envrc\n.netrc\n.ssh\n.aws\n*.key\n*-key.pem\n" +
		"*.env\n.pypirc\n.git-credentials\n*.p12\n*.pfx\n*.ppk"
	// locks decide which packages the nodes install, so they count even if Git ignores them.
	locks = "!uv.lock\n!snakepit*.lock\n!*.snakepit.lock\n!*.py.lock"
)

// pattern is one line of an ignore file, in the syntax of .gitignore.
type pattern struct {
	base       string   // the folder of its file in the bundle, with a slash at its end; empty: the top
	above      string   // if its file is above the bundle: the way from there to the top, with a slash at its end
	parts      []string // one for each element of a path; ** stands for any number of elements
	keeps      bool     // the line begins with !
	onlyFolder bool
	quiet      bool
}

func (p pattern) matches(name string, mode fs.FileMode) bool {
	return (mode.IsDir() || !p.onlyFolder) && matches(p.parts, strings.Split(p.above+strings.TrimPrefix(name, p.base), "/"))
}

// ignores are the patterns that hold in a folder. Of all that match a path, the last one counts.
type ignores struct {
	git      []pattern
	docker   dockerIgnore
	defaults []pattern // after git: that a secret is committed doesn't say that it's meant for the nodes
	own      []pattern
}

// topIgnores returns the patterns that hold in the whole folder root.
func topIgnores(root, config string) (ignores, error) {
	quiet := parsePatterns("", clutter)
	for i := range quiet {
		quiet[i].quiet = true
	}
	docker, dockerErr := readDockerIgnore(root)
	git, gitErr := ofRepository(root)
	secrets, configErr := hostSecrets(root, config)
	defaults := slices.Concat(quiet, parsePatterns("", private), secrets, parsePatterns("", locks))
	return ignores{git: git, docker: docker, defaults: defaults}, cmp.Or(dockerErr, gitErr, configErr)
}

// ofRepository returns the patterns of the .gitignore files above a folder in its Git repository.
func ofRepository(dir string) (all []pattern, notText error) {
	for above := ""; ; {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return all, notText
		}
		if filepath.Dir(dir) == dir {
			return nil, nil
		}
		above = filepath.Base(dir) + "/" + above
		dir = filepath.Dir(dir)
		found, err := readPatterns(filepath.Join(dir, ".gitignore"), "")
		if _, ok := errors.AsType[*userfile.EncodingError](err); ok { // Git goes on without a file that it can't open.
			notText = err
		}
		for i := range found {
			found[i].above = above
		}
		all = slices.Concat(found, all)
	}
}

// within adds the ignore files of the folder dir, whose entries begin with base in the bundle.
func (ig ignores) within(dir, base string) (ignores, error) {
	git, err := readPatterns(filepath.Join(dir, ".gitignore"), base)
	if err != nil {
		return ig, err
	}
	own, err := readPatterns(filepath.Join(dir, bundle.IgnoreFile), base)
	return ignores{git: slices.Concat(ig.git, git), docker: ig.docker, defaults: ig.defaults, own: slices.Concat(ig.own, own)}, err
}

// decisive returns the pattern that decides about a path; nil: none matches.
func (ig ignores) decisive(e entry) *pattern {
	if p := cmp.Or(lastMatch(ig.own, e.name, e.mode), lastMatch(ig.defaults, e.name, e.mode)); p != nil {
		return p
	}
	mayHaveKeptFiles := e.mode.IsDir() && !e.isLink && ig.docker.mayKeepBelow(e.name)
	if ig.docker.lists(e.name) && !mayHaveKeptFiles {
		return &pattern{}
	}
	return lastMatch(ig.git, e.name, e.mode)
}

// names reports whether a line of an IgnoreFile has an entry's name, without wildcards.
func (ig ignores) names(e entry) bool {
	return slices.ContainsFunc(ig.own, func(p pattern) bool {
		return p.keeps && p.parts[len(p.parts)-1] == path.Base(e.name) && p.matches(e.name, e.mode)
	})
}

// below returns the patterns for what is in a folder. One that IgnoreFile takes in comes with its content.
func (ig ignores) below(folder string) ignores {
	if lastMatch(ig.own, folder, fs.ModeDir) != nil && ig.docker.lists(folder) {
		ig.docker = ig.docker.without(folder)
	}
	return ig
}

func lastMatch(patterns []pattern, name string, mode fs.FileMode) *pattern {
	for i, p := range slices.Backward(patterns) {
		if p.matches(name, mode) {
			return &patterns[i]
		}
	}
	return nil
}

func readPatterns(file, base string) ([]pattern, error) {
	text, err := readIgnoreFile(file)
	return parsePatterns(base, text), err
}

func readIgnoreFile(file string) (string, error) {
	raw, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	text, err := userfile.Text(raw)
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	// The usual .gitignore for macOS names the file "Icon\r" with the pattern Icon[\r].
	return strings.ReplaceAll(string(text), "[\n]", "[\r]"), nil
}

func parsePatterns(base, text string) (all []pattern) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, " \r\n")
		if line == "" || line[0] == '#' {
			continue
		}
		p := pattern{base: base}
		line, p.keeps = strings.CutPrefix(line, "!")
		line, p.onlyFolder = strings.CutSuffix(line, "/")
		if !strings.Contains(line, "/") {
			line = "**/" + line
		}
		if strings.HasSuffix(line, "/**") {
			line += "/*" // It means what is in the folder, and not the folder itself.
		}
		line = strings.ReplaceAll(line, "[!", "[^")
		p.parts = strings.Split(strings.TrimPrefix(line, "/"), "/")
		all = append(all, p)
	}
	return all
}

func matches(parts, elements []string) bool {
	if len(parts) == 0 || len(elements) == 0 {
		return len(parts) == len(elements)
	}
	if parts[0] == "**" {
		return matches(parts[1:], elements) || matches(parts, elements[1:])
	}
	ok, _ := path.Match(parts[0], elements[0]) // a malformed pattern matches nothing, as in Git
	return ok && matches(parts[1:], elements[1:])
}
