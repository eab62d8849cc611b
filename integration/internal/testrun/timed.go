package main

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// runTimed runs the tests that use package timed, one package after the other.
func runTimed(ctx context.Context, args []string, out io.Writer) error {
	files, err := exec.CommandContext(ctx, "git", "grep", "-l", "--untracked", "^\t\""+module+`/internal/timed"`, "--", "*_test.go").Output()
	if err != nil {
		return fmt.Errorf("find the files that import package timed: %w", err)
	}
	folders := map[string]bool{}
	for file := range strings.FieldsSeq(string(files)) {
		folders[filepath.Dir(file)] = true
	}
	var failures []error
	for _, folder := range slices.Sorted(maps.Keys(folders)) {
		tests, err := timedTests(folder)
		if err != nil {
			return err
		}
		selected := []string{"-run", "^(" + strings.Join(tests, "|") + ")$", "./" + folder}
		_, err = goTest(ctx, "bench-times", slices.Concat(args, selected), out)
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// timedTests names the tests in a folder that use package timed, themselves or through other
// functions of the folder's tests. It goes by names alone, so it may find too many.
func timedTests(folder string) ([]string, error) {
	users, err := usersOfNames(folder)
	if err != nil {
		return nil, err
	}
	var tests []string
	seen := map[string]bool{}
	for next := users["timed"]; len(next) > 0; next = next[1:] {
		name := next[0]
		if seen[name] {
			continue
		}
		seen[name] = true
		if strings.HasPrefix(name, "Test") {
			tests = append(tests, name)
		}
		next = append(next, users[name]...)
	}
	if len(tests) == 0 {
		return nil, fmt.Errorf("%s imports package timed, but none of its tests was found to use it", folder)
	}
	slices.Sort(tests)
	return tests, nil
}

// usersOfNames gives for each name the functions in a folder's test files that have it in their body.
func usersOfNames(folder string) (map[string][]string, error) {
	paths, err := filepath.Glob(filepath.Join(folder, "*_test.go"))
	if err != nil {
		return nil, err
	}
	users := map[string][]string{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, declaration := range file.Decls {
			function, ok := declaration.(*ast.FuncDecl)
			if !ok || function.Body == nil {
				continue
			}
			for node := range ast.Preorder(function.Body) {
				if name, ok := node.(*ast.Ident); ok {
					users[name.Name] = append(users[name.Name], function.Name.Name)
				}
			}
		}
	}
	return users, nil
}
