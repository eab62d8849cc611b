package jobargs

import (
	"bytes"
	"io"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// These are extension codes of proto/VALUES.md.
const (
	extTuple, extSet, extFrozenSet, extMap = 8, 9, 10, 20 // They hold further values.
	extShared                              = 22
)

// namesOf refuses arguments that aren't one map with names, or that refer to a buffer in their caller's memory.
func namesOf(args []byte) (given []string, err error) {
	rest := bytes.NewReader(args)
	decoder := msgpack.NewDecoder(rest)
	pairs, err := decoder.DecodeMapLen()
	for len(given) < pairs && err == nil {
		var name string
		name, err = decoder.DecodeString()
		given = append(given, name)
		for left := 1; left > 0 && err == nil; left-- {
			var inner int
			inner, err = skipHead(decoder, rest)
			left += inner
		}
	}
	if errdefs.ReasonOf(err) == errdefs.InvalidArguments {
		return nil, err
	}
	if err != nil || pairs < 0 || rest.Len() > 0 {
		return nil, errdefs.New(errdefs.InvalidArguments, "the job's arguments aren't a map with names")
	}
	return given, nil
}

// skipHead reads up to the values that the next value holds, and counts them.
func skipHead(decoder *msgpack.Decoder, rest *bytes.Reader) (inner int, err error) {
	code, err := decoder.PeekCode()
	switch {
	case err != nil:
		return 0, err
	case msgpcode.IsFixedMap(code) || code == msgpcode.Map16 || code == msgpcode.Map32:
		pairs, err := decoder.DecodeMapLen()
		return 2 * pairs, err
	case msgpcode.IsFixedArray(code) || code == msgpcode.Array16 || code == msgpcode.Array32:
		return decoder.DecodeArrayLen()
	case !msgpcode.IsExt(code):
		return 0, decoder.Skip()
	}
	ext, size, err := decoder.DecodeExtHeader()
	switch {
	case err != nil:
		return 0, err
	case ext == extShared:
		return 0, errdefs.New(errdefs.InvalidArguments, "a job can't have a value of Put, which ends with its program; pass the buffer itself")
	case ext == extTuple || ext == extSet || ext == extFrozenSet || ext == extMap:
		return 1, nil
	}
	_, err = io.CopyN(io.Discard, rest, int64(size))
	return 0, err
}
