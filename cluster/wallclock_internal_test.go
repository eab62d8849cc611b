package cluster

import (
	"go/ast"
	"go/parser"
	source "go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// monotonic lists the functions that ask for the time only to measure how long
// something takes, for which Go has a clock that isn't set.
var monotonic = []string{"firstTime", "applyWithRetry", "begin", "newClock", "Place", "timeWrite", "AppendEntries", "verifyLeadership", "yieldWithSlowDisk", "newContact", "noteTry", "noteWarning"}

// forPeople lists the functions that ask for the time only to record it for display.
var forPeople = []string{"CopySession"}

// TestNoWallClockTakesPartInADecision looks for whatever could let one.
func TestNoWallClockTakesPartInADecision(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{".", "../internal/fsm", "internal/leader"} {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil || len(files) == 0 {
			t.Fatalf("no files in %s: %v", dir, err)
		}
		for _, f := range files {
			if !strings.HasSuffix(f, "_test.go") {
				lookForClocks(t, f)
			}
		}
	}
}

func lookForClocks(t *testing.T, file string) {
	t.Helper()
	set := source.NewFileSet()
	parsed, err := parser.ParseFile(set, file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, declared := range parsed.Decls {
		f, ok := declared.(*ast.FuncDecl)
		if ok && slices.Contains(slices.Concat(monotonic, forPeople), f.Name.Name) {
			continue
		}
		ast.Inspect(declared, func(n ast.Node) bool {
			s, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			of, _ := s.X.(*ast.Ident)
			now := of != nil && of.Name == "time" && s.Sel.Name == "Now"
			if now || slices.Contains([]string{"AppendedAt", "UnixNano", "UnixMilli", "Unix"}, s.Sel.Name) {
				t.Errorf("%s: the wall clock: only from a function in forPeople, or, to measure with, from one in monotonic", set.Position(n.Pos()))
			}
			return true
		})
	}
}
