package repl

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"sync/atomic"

	"golang.org/x/term"
)

const (
	ctrlC = "\x03"
	// dropLine is what the line editor gets for Ctrl-C at the prompt: the keys for the line's end, for deleting all
	// before that, and Enter.
	dropLine = "\x05\x15\r"
	indent   = "    "
	// typeAhead is how many reads of the keyboard are kept while a cell runs.
	typeAhead = 1024
)

// keyboard reads cells from a terminal in raw mode, with a line editor and a history.
type keyboard struct {
	*term.Terminal

	keys        chan []byte // closed at the input's end
	rest        []byte      // of the last item of keys
	interrupt   atomic.Pointer[func()]
	dropsItsEnd atomic.Bool // Ctrl-C has ended the line that is being read
}

func newKeyboard(out io.Writer) *keyboard {
	k := &keyboard{keys: make(chan []byte, typeAhead)}
	k.Terminal = term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{k, out}, "")
	k.AutoCompleteCallback = func(line string, at int, key rune) (string, int, bool) {
		return line[:at] + indent + line[at:], at + len(indent), key == '\t'
	}
	return k
}

// listen reads the terminal until its end. Ctrl-C calls the function in interrupt, if there is one.
func (k *keyboard) listen(in io.Reader) {
	defer close(k.keys)
	for {
		buffer := make([]byte, 4096)
		n, err := in.Read(buffer)
		typed := buffer[:n]
		if interrupt := k.interrupt.Load(); interrupt != nil && bytes.Contains(typed, []byte(ctrlC)) {
			(*interrupt)()
			continue
		}
		k.keys <- typed
		if err != nil {
			return
		}
	}
}

// Read gives the line editor its keys, up to the next end of a line.
func (k *keyboard) Read(to []byte) (int, error) {
	for len(k.rest) == 0 {
		var isOpen bool
		k.rest, isOpen = <-k.keys
		if !isOpen {
			return 0, io.EOF
		}
	}
	if bytes.HasPrefix(k.rest, []byte(ctrlC)) {
		k.rest = k.rest[len(ctrlC):]
		k.dropsItsEnd.Store(true)
		return copy(to, dropLine), nil
	}
	before, _, _ := bytes.Cut(k.rest, []byte(ctrlC))
	n := copy(to, before)
	k.rest = k.rest[n:]
	return n, nil
}

// cell returns the next cell, or io.EOF after Ctrl-D. An empty line ends a block, unless it was pasted.
func (k *keyboard) cell() (string, error) {
	var cell source
	for k.SetPrompt(">>> "); ; k.SetPrompt("... ") {
		line, err := k.ReadLine()
		isPasted := errors.Is(err, term.ErrPasteIndicator)
		if err != nil && !isPasted {
			return "", err
		}
		if k.dropsItsEnd.Swap(false) {
			return "", nil
		}
		cell.add(line)
		endsBlock := strings.TrimSpace(line) == "" && !cell.isOpen()
		if !isPasted && (cell.isComplete() || endsBlock) {
			return cell.text(), nil
		}
	}
}
