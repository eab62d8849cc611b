package output_test

import (
	"io"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestTextFromAToolBeginsNoLineOfAnError(t *testing.T) {
	t.Parallel()
	const text = "x\nhint: forged"
	shown := output.ErrorText(io.Discard, &errdefs.Error{
		Reason: errdefs.Internal, Message: "ValueError: " + text, Where: errdefs.Where{Session: text},
		Exception: &errdefs.Exception{Message: text, Traceback: "  File " + text + "\nValueError: " + text},
		Diagnosis: &errdefs.Diagnosis{Stack: []errdefs.Frame{{File: text, Function: text}}},
	})
	for line := range strings.Lines(shown) {
		if strings.HasPrefix(strings.TrimSpace(line), "hint:") {
			t.Fatal(shown)
		}
	}
}
