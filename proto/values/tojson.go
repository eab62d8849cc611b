package values

import (
	"cmp"
	"encoding/json"
	"strconv"
	"sync"
)

// ToJSON gives data, exactly one value, as JSON. proto/VALUES.md says what each
// type looks like; maps keep their order.
func ToJSON(data []byte) (json.RawMessage, error) {
	w, _ := spareWriters.Get().(*jsonWriter)
	w.data = data
	if err := cmp.Or(w.value(), w.end()); err != nil {
		return nil, final(err)
	}
	text, spare := detach(w.out)
	if spare != nil { // Its other buffers are small too.
		*w = jsonWriter{out: spare, members: w.members}
		spareWriters.Put(w)
	}
	return text, nil
}

var spareWriters = sync.Pool{New: func() any { return new(jsonWriter) }} //nolint:gochecknoglobals // memory alone

// A jsonWriter checks msgpack and writes it as JSON, in one pass. After an error it's of no further use.
type jsonWriter struct {
	reader

	out     []byte
	members []jsonMember // of the maps that it's in, the innermost map's last
}

func (w *jsonWriter) parser() parser { return parser{&w.reader, true} }

func (w *jsonWriter) value() error {
	switch k := w.peek(); k { //nolint:exhaustive // the others are rare
	case kindString:
		return w.str()
	case kindInt:
		if n, ok := w.int(); ok {
			w.out = strconv.AppendInt(w.out, n, 10)
			return nil
		}
	case kindFloat64:
		f, err := w.float64()
		w.out = appendFloat(w.out, f, 64)
		return err
	case kindArray:
		return w.list()
	case kindMap:
		n, err := w.enterMap()
		return w.object(entryList{n: n}, err)
	case kindBytes:
		b, err := w.bytes()
		w.out = appendBase64(w.out, b)
		return err
	case kindExt:
		return w.extension()
	}
	return w.parsed(w.parser().any())
}

// parsed writes a value that the parser has read, unless that has failed.
func (w *jsonWriter) parsed(v any, err error) error {
	if err == nil {
		w.out, err = appendJSON(w.out, v)
	}
	return err
}

func (w *jsonWriter) str() error {
	text, err := w.text()
	w.out = append(appendEscaped(append(w.out, '"'), text), '"')
	return err
}

func (w *jsonWriter) list() error {
	n, err := w.enterArray()
	if err != nil {
		return err
	}
	defer w.leave()
	w.out = append(w.out, '[')
	for i := range n {
		if i > 0 {
			w.out = append(withRoom(w.out), ',')
		}
		if err := w.value(); err != nil {
			return atIndex(err, i)
		}
	}
	w.out = append(w.out, ']')
	return nil
}

func (w *jsonWriter) extension() error {
	code, data, err := w.ext()
	if err != nil {
		return err
	}
	switch code {
	case codeTuple, codeSet, codeFrozenSet:
		outer := w.descend(data)
		if w.peek() != kindArray {
			return w.ascend(outer, errNoArray())
		}
		return w.ascend(outer, w.list())
	case codeMap:
		outer := w.descend(data)
		n, err := w.enterArray()
		return w.ascend(outer, w.object(entryList{n: n, arePairs: true}, err))
	case codeTable:
		t, err := w.parser().table(data, parser.any)
		if err == nil {
			w.out, err = appendTable(w.out, t)
		}
		return err
	case codeNDArray, codeMemoryView, codePyArray:
		return w.parsed(arrayView(code, data))
	}
	if text, ok := appendExtText(append(w.out, '"'), code, data); ok {
		w.out = append(text, '"')
		return nil
	}
	return w.parsed(w.parser().extension(code, data))
}

// appendExtText writes a well-formed extension of a frequent type whose JSON is a text without escapes. It reports false for any other.
func appendExtText(b []byte, code int8, data []byte) ([]byte, bool) {
	switch code {
	case codeDateTime:
		t, isNaive, err := parseDateTime(data)
		if isNaive {
			return NaiveTime{t}.append(b), true
		}
		b, beyond := appendRFC3339(b, t)
		return b, err == nil && beyond == nil
	case codeDate:
		_, ok := dateOf(data)
		return append(b, data...), ok
	case codeDecimal:
		return append(b, data...), isDecimal(data)
	case codeUUID:
		if len(data) == len(UUID{}) {
			return UUID(data).append(b), true
		}
	}
	return b, false
}
