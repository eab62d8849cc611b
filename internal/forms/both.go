package forms

import (
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/msgpackhead"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// The extension codes of proto/VALUES.md.
const (
	codeTuple     = 8
	codeSet       = 9
	codeFrozenSet = 10
	codeMap       = 20
	codeTable     = 21
	codeJSON      = 23
	codeForms     = 24
)

// ServesAll reports whether a result or a chunk has a form for every reader. Any other payload has only the form that
// its call has asked for.
func ServesAll(payload []byte) bool {
	_, ok := extension(payload, codeForms)
	return ok
}

// Reader says which form of a kept result somebody gets.
type Reader struct {
	Declared bool // the serializers that are only for JSON have run
	Tables   bool // data frames are tables, not maps
}

// ReaderOf returns the reader who makes a request. A token gets the declared form whatever it asks for.
func ReaderOf(r *driver.Request) Reader {
	return Reader{Declared: r.Declared || identity.Decode(r.Identity).HasRole(), Tables: r.Tables}
}

// Pick returns the reader's form of a kept result or chunk, which may be empty. It fails with invalid_result.
func (r Reader) Pick(payload []byte) ([]byte, error) {
	if content, ok := extension(payload, codeForms); ok {
		if payload, ok = r.choose(content); !ok {
			return nil, errdefs.New(errdefs.InvalidResult, "the forms of a kept result are malformed")
		}
	}
	if r.Tables || !hasTable(payload) {
		return payload, nil
	}
	plain, err := values.WithoutTables(payload)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidResult, err, "turn the result's tables into maps")
	}
	return plain, nil
}

// choose reads an array of the one form for all, or of the own and the declared form.
func (r Reader) choose(content []byte) (form []byte, ok bool) {
	all, count, ok := items(content)
	if !ok || count == 0 || count > 2 {
		return nil, false
	}
	if count == 1 {
		return all, len(all) > 0
	}
	own, declared, ok := msgpackhead.Cut(all)
	if !ok || len(declared) == 0 {
		return nil, false
	}
	if r.Declared {
		return declared, true
	}
	return own, true
}

// hasTable reads one head after the other, also inside the extensions that are containers.
func hasTable(data []byte) bool {
	for {
		h, ok := msgpackhead.Of(data)
		if !ok {
			return false
		}
		if msgpcode.IsExt(data[0]) {
			switch data[h.Size-1] {
			case codeTable:
				return true
			case codeTuple, codeSet, codeFrozenSet, codeMap:
				h.Content = 0
			}
		}
		data = data[h.Size+h.Content:]
	}
}
