package repl

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"unicode/utf8"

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
	// fullLine is the length at which the line editor takes no further character. It takes them in a longer line.
	fullLine = 4096
)

// The line editor takes U+FFFD for a broken key and drops it, so it gets a noncharacter of the same length instead.
const replacement, standIn = "\uFFFD", "\uFDD0"

// keyboard reads cells from a terminal in raw mode, with a line editor and a history.
type keyboard struct {
	*term.Terminal

	keys       chan []byte // closed at the input's end
	interrupt  atomic.Pointer[func()]
	dropsAhead atomic.Bool // Ctrl-C has stopped a cell, so rest was typed before that

	// Only the goroutine that reads cells uses these.
	rest        []byte // of the last item of keys
	dropsItsEnd bool   // Ctrl-C has ended the line that is being read
	isGarbled   bool   // that line has bytes which aren't UTF-8
	afterBlock  bool   // an empty line has ended the last cell that ran
}

func newKeyboard(out io.Writer) *keyboard {
	k := &keyboard{keys: make(chan []byte, typeAhead)}
	k.Terminal = term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{k, screen{out}}, "")
	k.AutoCompleteCallback = insert
	return k
}

// screen shows the character for which standIn stands.
type screen struct{ out io.Writer }

func (s screen) Write(text []byte) (int, error) {
	return s.out.Write(bytes.ReplaceAll(text, []byte(standIn), []byte(replacement)))
}

// insert handles the keys that the line editor would drop: Tab, and any key in a line of fullLine characters.
func insert(line string, at int, key rune) (newLine string, newAt int, isHandled bool) {
	text := string(key)
	if key == '\t' && strings.TrimSpace(line[:at]) == "" {
		text = indent
	}
	isDropped := utf8.RuneCountInString(line) == fullLine && key >= ' ' && utf8.ValidRune(key)
	if key != '\t' && !isDropped {
		return "", 0, false
	}
	return line[:at] + text + line[at:], at + len(text), true
}

// listen reads the terminal until its end. Ctrl-C calls the function in interrupt, if there is one.
func (k *keyboard) listen(in io.Reader) {
	defer close(k.keys)
	for {
		buffer := make([]byte, 4096)
		n, err := in.Read(buffer)
		typed := buffer[:n]
		if interrupt := k.interrupt.Load(); interrupt != nil && bytes.Contains(typed, []byte(ctrlC)) {
			k.dropTypeAhead()
			(*interrupt)()
			continue
		}
		k.keys <- typed
		if err != nil {
			return
		}
	}
}

// dropTypeAhead keeps the lines that were meant to follow a cell from running without it.
func (k *keyboard) dropTypeAhead() {
	k.dropsAhead.Store(true)
	for {
		select {
		case <-k.keys:
		default:
			return
		}
	}
}

// Read gives the line editor one character, so that it holds nothing of the next line.
func (k *keyboard) Read(to []byte) (int, error) {
	if k.dropsAhead.Swap(false) {
		k.rest = nil
	}
	for !utf8.FullRune(k.rest) {
		more, isOpen := <-k.keys
		if !isOpen {
			return 0, io.EOF
		}
		k.rest = append(k.rest, more...)
	}
	_, size := utf8.DecodeRune(k.rest)
	if bytes.HasPrefix(k.rest, []byte("\r\n")) {
		size = 2
	}
	key := string(k.rest[:size])
	k.rest = k.rest[size:]
	switch {
	case key == ctrlC:
		k.dropsItsEnd = true
		key = dropLine
	case key == replacement:
		key = standIn
	case key == standIn, !utf8.ValidString(key):
		k.isGarbled = true
		key = standIn
	}
	return copy(to, key), nil
}

// cell returns the next cell, or io.EOF after Ctrl-D. A cell that it refuses is empty.
func (k *keyboard) cell() (string, error) {
	k.isGarbled = false
	cell, isPasted, err := k.lines()
	isIndented := len(cell.lines) > 0 && strings.TrimLeft(cell.lines[0], " \t") != cell.lines[0]
	switch {
	case strings.TrimSpace(cell.text()) == "":
		return "", err
	case err != nil:
		return "", errors.Join(err, k.say("The unfinished statement hasn't run."))
	case k.isGarbled:
		return "", k.say("The statement isn't UTF-8, and hasn't run. Set the terminal to UTF-8.")
	case isIndented && k.afterBlock && !isPasted: // The interpreter would run it as if it weren't indented.
		return "", k.say("IndentationError: an empty line has ended the block before, so this hasn't run.")
	}
	k.afterBlock = cell.hasBlock
	return strings.ReplaceAll(cell.text(), standIn, replacement), nil
}

// lines reads the lines of a cell, and none after Ctrl-C. An empty line ends a block, unless it was pasted.
func (k *keyboard) lines() (cell source, hasPasted bool, err error) {
	for k.SetPrompt(">>> "); ; k.SetPrompt("... ") {
		line, err := k.ReadLine()
		isPasted := errors.Is(err, term.ErrPasteIndicator)
		if err != nil && !isPasted {
			return cell, hasPasted, err
		}
		if k.dropsItsEnd {
			k.dropsItsEnd = false
			return source{}, false, nil
		}
		cell.add(line)
		hasPasted = hasPasted || isPasted
		endsBlock := strings.TrimSpace(line) == "" && !cell.isOpen()
		if !isPasted && (cell.isComplete() || endsBlock) {
			return cell, hasPasted, nil
		}
	}
}

func (k *keyboard) say(line string) error {
	_, err := io.WriteString(k, line+"\n")
	return err
}
