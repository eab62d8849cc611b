package main

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// editPrefix begins an exception that changes an example.
const editPrefix = "edit "

// manual is the text of each page, by its path in the tree.
type manual map[string]string

func readManual(tree string) (manual, error) {
	files, m := os.DirFS(tree), manual{}
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/reference/*.md", "proto/*.md"} {
		names, err := fs.Glob(files, pattern)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			text, err := fs.ReadFile(files, name)
			if err != nil {
				return nil, err
			}
			m[name] = string(text)
		}
	}
	return m, nil
}

// shows reports whether a page has this word.
func (m manual) shows(word string) bool {
	whole := regexp.MustCompile(`\b` + regexp.QuoteMeta(word) + `\b`)
	for _, text := range m {
		if strings.Contains(text, word) && whole.MatchString(text) {
			return true
		}
	}
	return false
}

// edited returns the manual after the edits among the exceptions.
func (m manual) edited(exceptions []exception) (manual, error) {
	pages := maps.Clone(m)
	for _, e := range exceptions {
		edit, isEdit := strings.CutPrefix(e.what, editPrefix)
		if !isEdit {
			continue
		}
		var page, before, after string
		if _, err := fmt.Sscanf(edit, "%s %q %q", &page, &before, &after); err != nil {
			return nil, fmt.Errorf(`%s: an edit is PAGE "BEFORE" "AFTER": %w`, e.where, err)
		}
		if !strings.Contains(pages[page], before) {
			return nil, fmt.Errorf("%s: the release's %s doesn't have %q", e.where, page, before)
		}
		pages[page] = strings.ReplaceAll(pages[page], before, after)
	}
	return pages, nil
}

func (m manual) write(folder string) error {
	for name, text := range m {
		path := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}
