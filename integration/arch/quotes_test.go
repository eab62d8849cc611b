package arch_test

import (
	"go/ast"
	"go/types"
	"slices"
	"testing"
)

// quotedMessages finds errors that quote another error's message as a string, which doesn't say whether it's private.
func quotedMessages(file *ast.File, complain complaint) {
	ast.Inspect(file, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || !slices.Contains([]string{"errdefs.New", "errdefs.Wrap", "fmt.Errorf"}, types.ExprString(call.Fun)) {
			return true
		}
		for _, arg := range call.Args {
			if field, ok := arg.(*ast.SelectorExpr); ok && field.Sel.Name == "Message" {
				complain(arg.Pos(), "a message may be private; pass errdefs.MessageOf(err) or the error itself")
			}
		}
		return true
	})
}

func TestPlantedQuoteOfAMessageIsFound(t *testing.T) {
	t.Parallel()
	for arg, want := range map[string]string{"errdefs.Of(err).Message": "may be private", "errdefs.MessageOf(err)": "", "err": ""} {
		src := `package p; func f(err error) error { return errdefs.New(errdefs.Conflict, "%s", ` + arg + `) }`
		expect(t, arg, sourceFaults("host/p.go", []byte(src)), want)
	}
}
