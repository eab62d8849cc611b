package arch_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// hiddenActions finds statements that stand before the condition of an if or a switch, and that the
// condition doesn't test. A reader who skims the conditions misses them.
func hiddenActions(file *ast.File, complain complaint) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			if n.Init != nil && !isTested(n.Init, n.Cond) {
				complain(n.Pos(), "the condition doesn't test the success of the statement before it; give that a line of its own")
			}
		case *ast.SwitchStmt:
			if n.Init != nil && !isTested(n.Init, n) {
				complain(n.Pos(), "the switch doesn't test the statement before it; give that a line of its own")
			}
		}
		return true
	})
}

// isTested reports whether a test reads what a statement assigns. A statement that stores into existing
// variables changes more than the if, so it passes only as one step with its outcome: an error or ok.
func isTested(init ast.Stmt, test ast.Node) bool {
	assign, ok := init.(*ast.AssignStmt)
	if !ok {
		return false
	}
	isRead := func(assigned ast.Expr) bool { return reads(test, types.ExprString(assigned), init) }
	if assign.Tok == token.DEFINE {
		return slices.ContainsFunc(assign.Lhs, isRead)
	}
	last := assign.Lhs[len(assign.Lhs)-1]
	name := strings.ToLower(typeName(last))
	isOutcome := name == "ok" || strings.HasSuffix(name, "err")
	return len(assign.Rhs) == 1 && isOutcome && slices.ContainsFunc(assign.Lhs, isRead)
}

// reads reports whether an expression occurs in a piece of source, outside the statement except.
func reads(in ast.Node, expression string, except ast.Stmt) (found bool) {
	ast.Inspect(in, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok && types.ExprString(e) == expression {
			found = true
		}
		return !found && n != except
	})
	return found
}

func TestPlantedCompressionIsFound(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		"if stop(); err != nil {}":          "doesn't test",
		"if e.charged = yes; e.room < 0 {}": "doesn't test",
		"if n++; err != nil {}":             "doesn't test",
		"if a, b = 1, 2; a > 0 {}":          "doesn't test",
		"if l.sole = n == 1; l.sole {}":     "doesn't test",
		"if a := f(); b {}":                 "doesn't test",
		"switch stop(); {}":                 "doesn't test",
		"if err := f(); err != nil {}":      "",
		"if v, ok := m[k]; ok {}":           "",
		"if e.n, err = f(); err != nil {}":  "",
		"switch n := f(); { case n > 0: }":  "",
	} {
		expect(t, body, sourceFaults("a.go", []byte("package a\nfunc f() { "+body+" }\n")), want)
	}
}

// typeName is the name of a receiver's or an embedded field's type.
func typeName(typ ast.Expr) string {
	switch typ := typ.(type) {
	case *ast.Ident:
		return typ.Name
	case *ast.SelectorExpr:
		return typ.Sel.Name
	case *ast.StarExpr:
		return typeName(typ.X)
	case *ast.IndexExpr:
		return typeName(typ.X)
	case *ast.IndexListExpr:
		return typeName(typ.X)
	}
	return ""
}
