package arch_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// copiedDefaults finds a number that a function withDefaults gives to a field that is zero. Such a number is a knob's
// default, and a second copy of it in internal/config's table could drift.
func copiedDefaults(file *ast.File, complain complaint) {
	for _, decl := range file.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || !strings.EqualFold(fn.Name.Name, "withDefaults") {
			continue
		}
		ast.Inspect(fn, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if ok && types.ExprString(call.Fun) == "cmp.Or" && len(call.Args) > 1 && isNumber(call.Args[len(call.Args)-1]) {
				complain(call.Pos(), "a default is written out; take it from internal/defaults, as internal/config's table does")
			}
			return true
		})
	}
}

// isNumber reports whether an expression is made of nothing but numbers and units of time.
func isNumber(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		return e.Kind != token.STRING
	case *ast.BinaryExpr:
		return isNumber(e.X) && isNumber(e.Y)
	case *ast.SelectorExpr:
		return isIdent(e.X, "time")
	}
	return false
}

func TestPlantedCopiesOfDefaultsAreFound(t *testing.T) {
	t.Parallel()
	for value, isCopy := range map[string]bool{"5": true, "64<<20": true, "time.Hour": true, "2*time.Second": true, "defaults.CallTimeout": false, "c.Other": false} {
		source := "package p\n\nfunc (c Config) withDefaults() { c.N = cmp.Or(c.N, " + value + ") }\n"
		if faults := strings.Join(sourceFaults("p/p.go", []byte(source)), "\n"); strings.Contains(faults, "internal/defaults") != isCopy {
			t.Errorf("%s: %q", value, faults)
		}
	}
}
