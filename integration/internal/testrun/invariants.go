package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var quotedTest = regexp.MustCompile("`((?:Test[A-Z]|test_)\\w*)`")

// findInvariants returns the tests, in Go or in Python, that a DESIGN.md below the working directory names.
func findInvariants() (map[string]bool, error) {
	named := map[string]bool{}
	err := eachFile("DESIGN.md", func(path string) error {
		text, err := os.ReadFile(path)
		for _, match := range quotedTest.FindAllSubmatch(text, -1) {
			named[string(match[1])] = true
		}
		return err
	})
	return named, err
}

// eachFile visits the project's own files below the working directory whose names have a suffix.
func eachFile(suffix string, visit func(path string) error) error {
	return filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || path == ".":
			return err
		case entry.IsDir() && (entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".")):
			return fs.SkipDir
		case strings.HasSuffix(path, suffix):
			return visit(path)
		}
		return nil
	})
}
