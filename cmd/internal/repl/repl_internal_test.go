package repl

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

func allCells(t *testing.T, next func() (string, error)) (cells []string) {
	t.Helper()
	for {
		cell, err := next()
		if errors.Is(err, io.EOF) {
			return cells
		}
		if err != nil {
			t.Fatal(err)
		}
		if cell = strings.TrimSpace(cell); cell != "" {
			cells = append(cells, cell)
		}
	}
}

func TestScriptIsCutBetweenItsStatements(t *testing.T) {
	t.Parallel()
	want := []string{
		"x = 1", "x  # a comment: (", "def f():\n    a = 1\n\n# between\n    return a", "f()",
		"@cache\n@other(\n1)\nclass A: pass", "if x: y = 1\nelse: y = 2", "elsewhere = {1:\n2}",
		"try:\n\tf()\nexcept(A):\n\tpass\nfinally:\n\tpass", `s = """a` + "\n\nb: \\\"\"\"\n" + `"""`, "t = 'it\\'s (' + \\\n'#'",
		"print('open", "match x:\n    case 1: pass", "last",
	}
	for _, end := range []string{"\n", "\r\n", "\r"} {
		text := "\uFEFF" + strings.ReplaceAll(strings.Join(want, "\n"), "\n", end)
		if got := allCells(t, (&script{in: bufio.NewReader(strings.NewReader(text))}).cell); !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	}
}

func TestScriptGoesOnAfterABracketThatIsNeverClosed(t *testing.T) {
	t.Parallel()
	want := []string{"f(1,\nx)", "def f(:", "if x:\n    g([1,\n       2)", "print(1 2", "print('next')", "for x in y:\n    pass", "last"}
	if got := allCells(t, (&script{in: bufio.NewReader(strings.NewReader(strings.Join(want, "\n")))}).cell); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestStatementAfterAnOpenBracketMayBeginWithASign(t *testing.T) {
	t.Parallel()
	for _, next := range []string{"%%writefile m.py\nprint(2)", "@cache\ndef f(): pass", "!ls", "(a, b) = 1, 2", "[a] = b"} {
		want := []string{"print(f(1,\n)", next}
		if got := allCells(t, (&script{in: bufio.NewReader(strings.NewReader(strings.Join(want, "\n")))}).cell); !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	}
}

func TestCellMagicTakesTheLinesUpToAnEmptyOne(t *testing.T) {
	t.Parallel()
	want := []string{"%%writefile m.py\nx=1\nif (it's:\ny=2", "x"}
	text := strings.Join(want, "\n\n") + "\n"
	k := newKeyboard(io.Discard)
	k.listen(strings.NewReader(strings.ReplaceAll(text, "\n", "\r")))
	for _, next := range []func() (string, error){k.cell, (&script{in: bufio.NewReader(strings.NewReader(text))}).cell} {
		if got := allCells(t, next); !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	}
}

func TestKeyboardGivesWhatWasTypedOrPasted(t *testing.T) {
	t.Parallel()
	k := newKeyboard(io.Discard)
	k.listen(strings.NewReader("1 + 1\r" + "for i in x:\r\tpass\r\r" + "def gone():\r  half\x03" + "\x1b[200~def f():\r\r\treturn 1\r\x1b[201~\r" + "ac\x1b[Db\r\x04"))
	want := []string{"1 + 1", "for i in x:\n    pass", "def f():\n\n\treturn 1", "abc"}
	if got := allCells(t, k.cell); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestKeyboardChangesNoLineInSilence(t *testing.T) {
	t.Parallel()
	long := "n=" + strings.Repeat("1é+", 2000) + "0"
	for name, c := range map[string]struct {
		typed, says string
		want        []string
	}{
		"a long line":               {typed: long + "\r", want: []string{long}},
		"the replacement character": {typed: "'\uFFFD' in s\r\n1\r", says: "'\uFFFD' in s", want: []string{"'\uFFFD' in s", "1"}},
		"a tab in a text":           {typed: "s.split('\t')\r", want: []string{"s.split('\t')"}},
		"Latin-1":                   {typed: "'caf\xe9'\r1\r", says: "isn't UTF-8", want: []string{"1"}},
		"Ctrl-D in a block":         {typed: "if x:\r  f()\r\x04", says: "hasn't run"},
		"the rest of a block": {
			typed: "if x:\r  a()\r\r  b()\r  c()\rd()\r  e()\r", says: "IndentationError", want: []string{"if x:\n  a()", "d()", "e()"},
		},
	} {
		var screen strings.Builder
		k := newKeyboard(&screen)
		k.listen(strings.NewReader(c.typed))
		if got := allCells(t, k.cell); !slices.Equal(got, c.want) || !strings.Contains(screen.String(), c.says) {
			t.Errorf("%s: got %.200q, and the screen has %.200q", name, got, screen.String())
		}
	}
}

func TestCtrlCDropsTheLinesThatWereTypedAhead(t *testing.T) {
	t.Parallel()
	k := newKeyboard(io.Discard)
	k.keys <- []byte("slow()\rahead()\r")
	if cell, err := k.cell(); cell != "slow()" {
		t.Fatal(cell, err)
	}
	k.interrupt.Store(new(func() {}))
	k.listen(io.MultiReader(strings.NewReader("more()\r"), strings.NewReader(ctrlC), strings.NewReader("after()\r")))
	if got := allCells(t, k.cell); !slices.Equal(got, []string{"after()"}) {
		t.Errorf("got %q", got)
	}
}
