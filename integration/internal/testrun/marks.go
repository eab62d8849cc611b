package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// markedTest is a test that calls a function of package slow.
type markedTest struct{ folder, name, mark string }

// findMarks reads the tests' sources below the working directory, whatever their build tags are.
func findMarks() ([]markedTest, error) {
	var all []markedTest
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		if entry.IsDir() && (entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".")) {
			return fs.SkipDir
		}
		if strings.HasSuffix(path, "_test.go") {
			var some []markedTest
			some, err = marksOfFile(path)
			all = append(all, some...)
		}
		return err
	})
	return all, err
}

// marksOfFile refuses a mark that isn't a test's first statement. In a helper, it would keep its tests out of every run.
func marksOfFile(path string) ([]markedTest, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
	if err != nil || !slices.ContainsFunc(file.Imports, isPackageSlow) {
		return nil, err
	}
	var all []markedTest
	for _, declaration := range file.Decls {
		for node := range ast.Preorder(declaration) {
			mark := markOf(node)
			if mark == "" {
				continue
			}
			test, ok := declaration.(*ast.FuncDecl)
			if !ok || test.Recv != nil || !strings.HasPrefix(test.Name.Name, "Test") || test.Body.List[0].Pos() != node.Pos() {
				return nil, fmt.Errorf("%s: slow.%s must be the first statement of a test", positions.Position(node.Pos()), mark)
			}
			all = append(all, markedTest{folder: filepath.ToSlash(filepath.Dir(path)), name: test.Name.Name, mark: mark})
		}
	}
	return all, nil
}

func isPackageSlow(spec *ast.ImportSpec) bool {
	return spec.Path.Value == strconv.Quote(module+"/internal/slow")
}

// markOf is the name of the function of package slow that a node calls; empty: it's no such call.
func markOf(node ast.Node) string {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return ""
	}
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	if name, ok := function.X.(*ast.Ident); !ok || name.Name != "slow" {
		return ""
	}
	return function.Sel.Name
}

// twelfth is the part of the slow tests that has this test, from 1 to 12. It stays when other tests come or go.
func (m markedTest) twelfth() int {
	return int(crc32.ChecksumIEEE([]byte(m.name))%twelfths) + 1
}

// selection gives the arguments with which go test runs these tests.
func selection(tests []markedTest) []string {
	var names, packages []string
	for _, test := range tests {
		names = append(names, test.name)
		packages = append(packages, "./"+test.folder)
	}
	slices.Sort(packages)
	return append([]string{"-run", "^(" + strings.Join(names, "|") + ")$"}, slices.Compact(packages)...)
}
