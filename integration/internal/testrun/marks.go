package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"hash/crc32"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// markedTest is a test that calls a function of package slow.
type markedTest struct{ folder, name, mark string }

// findMarks reads the tests' sources below the working directory, whatever their build tags are.
func findMarks() ([]markedTest, error) {
	var all []markedTest
	err := eachFile("_test.go", func(path string) error {
		some, err := marksOfFile(path)
		all = append(all, some...)
		return err
	})
	return all, err
}

// marksOfFile refuses what would keep a test out of every run: a mark in a helper, and an unmarked test
// that the usual build leaves out.
func marksOfFile(path string) ([]markedTest, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution|parser.ParseComments)
	if err != nil {
		return nil, err
	}
	name := nameOfPackageSlow(file)
	var all []markedTest
	for _, declaration := range file.Decls {
		test, first := testOf(declaration)
		mark := ""
		for node := range ast.Preorder(declaration) {
			called := markOf(node, name)
			if called != "" && node.Pos() != first {
				return nil, fmt.Errorf("%s: slow.%s must be the first statement of a test", positions.Position(node.Pos()), called)
			}
			mark = cmp.Or(mark, called)
		}
		if test != "" && mark != "LeanBuild" && needsLeanBuild(file) {
			return nil, fmt.Errorf("%s: %s must call slow.LeanBuild, since no other build has its file", positions.Position(declaration.Pos()), test)
		}
		if mark != "" {
			all = append(all, markedTest{folder: filepath.ToSlash(filepath.Dir(path)), name: test, mark: mark})
		}
	}
	return all, nil
}

// testOf gives a test's name, and the position of its first statement. The name is empty for any other declaration.
func testOf(declaration ast.Decl) (name string, first token.Pos) {
	f, ok := declaration.(*ast.FuncDecl)
	if !ok || f.Recv != nil || !strings.HasPrefix(f.Name.Name, "Test") || f.Name.Name == "TestMain" || len(f.Body.List) == 0 {
		return "", token.NoPos
	}
	return f.Name.Name, f.Body.List[0].Pos()
}

var leanConstraint = regexp.MustCompile(`^//go:build.*(!race|[ (]snakepit_no)`)

func needsLeanBuild(file *ast.File) bool {
	return len(file.Comments) > 0 && leanConstraint.MatchString(file.Comments[0].List[0].Text)
}

// nameOfPackageSlow is the name under which a file imports it; empty: it doesn't.
func nameOfPackageSlow(file *ast.File) string {
	for _, spec := range file.Imports {
		if spec.Path.Value != strconv.Quote(module+"/internal/slow") {
			continue
		}
		if spec.Name != nil {
			return spec.Name.Name
		}
		return "slow"
	}
	return ""
}

// markOf is the name of the function of package slow that a node calls; empty: it's no such call.
func markOf(node ast.Node, slowName string) string {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return ""
	}
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	if name, ok := function.X.(*ast.Ident); !ok || name.Name != slowName {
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
