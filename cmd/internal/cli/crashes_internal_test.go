package cli

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/crashes"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestTextFromAToolBeginsNoLineOfAStackOrACrash(t *testing.T) {
	t.Parallel()
	const text = "x\nforged"
	shown := crashText(crashes.Report{
		Message: text, Calls: []crashes.Call{{ID: text, Tool: text, Session: text}}, Log: []string{text},
		Stacks: []driver.Stack{{Thread: text}, {Thread: text, Call: text, Frames: []errdefs.Frame{{File: text, Function: text}}}},
	})
	if strings.Contains(shown, "\nforged") || !strings.Contains(shown, "x forged") {
		t.Error(shown)
	}
}
