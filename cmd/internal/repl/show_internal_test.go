package repl

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
)

func TestOutputThatATerminalCannotShowIsNamed(t *testing.T) {
	t.Parallel()
	for mediaType, want := range map[string]string{"text/plain": "", "image/svg+xml": "an SVG image"} {
		var out, notes strings.Builder
		r := REPL{Out: &out, Err: &notes}
		err := r.show(interpreter.Result{Outputs: []interpreter.Output{{Type: "display", Bundle: map[string]string{mediaType: "<svg/>"}}}})
		if err != nil || out.Len() > 0 || !strings.Contains(notes.String(), want) || (want == "") != (notes.Len() == 0) {
			t.Errorf("%s: stdout has %q, and stderr %q; %v", mediaType, &out, &notes, err)
		}
	}
}
