package httptool

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// pieceSize is the most bytes that a chunk of a file has.
const pieceSize = 256 << 10

// Chunks returns the next encoded chunk, or io.EOF after the last.
type Chunks func() ([]byte, error)

// TakesBytes reports whether the tool's stream takes a body without reading it as text.
func (t *Tool) TakesBytes() bool { return TakesFile(t.Signature.Input) }

func isListOfChunks(t *Tool, head []byte) bool {
	return !t.TakesBytes() && bytes.HasPrefix(bytes.TrimLeft(head, "\ufeff \t\r\n"), []byte("["))
}

// chunksOf cuts a source into values of the type t.
func chunksOf(t *tooltypes.Type, from source) (Chunks, error) {
	isJSON := slices.Contains([]string{typeJSON, "application/x-ndjson", "application/ndjson", "application/jsonl", "application/x-jsonlines"}, from.mediaType)
	switch {
	case has(t, kindBytes) || (has(t, tooltypes.Any) && !isJSON):
		return pieces(from), nil
	case TakesFile(t):
		return wholeFile(t, from), nil
	}
	text, err := from.decoded()
	switch {
	case err != nil:
		return nil, err
	case from.mediaType == typeJSON:
		return items(text), nil
	case has(t, tooltypes.Str) && !isJSON:
		return lines(text, func(line []byte) ([]byte, error) { return values.Encode(string(line)) }), nil
	}
	return lines(text, lineOfJSON), nil
}

// decoded returns the source in UTF-8, by its byte order mark or its charset.
func (s source) decoded() (io.Reader, error) {
	var named encoding.Encoding
	if !slices.Contains([]string{"", "utf-8", "utf8", "ascii", "us-ascii"}, strings.ToLower(s.charset)) {
		var err error
		named, err = htmlindex.Get(s.charset)
		if err != nil {
			return nil, web.Refusal(http.StatusUnsupportedMediaType, "the charset %.40q isn't known", s.charset)
		}
	}
	in := bufio.NewReader(s)
	first, _ := in.Peek(1) // the source repeats its error
	return transform.NewReader(in, userfile.Decoder(first, named)), nil
}

func pieces(from source) Chunks {
	piece := make([]byte, pieceSize)
	return func() ([]byte, error) {
		n, err := io.ReadAtLeast(from, piece, 1) // a live stream mustn't wait for a full piece
		for err == nil && from.isPart && n < len(piece) {
			var more int
			more, err = from.Read(piece[n:])
			n += more
		}
		if n == 0 || (err != nil && !errors.Is(err, io.EOF)) {
			return nil, err
		}
		return values.Encode(piece[:n])
	}
}

func wholeFile(t *tooltypes.Type, from source) Chunks {
	isSent := false
	return func() ([]byte, error) {
		if isSent {
			return nil, io.EOF
		}
		isSent = true
		file, err := from.hold(maxHeld)
		if err != nil {
			return nil, err
		}
		value, err := file.valueOf(t)
		if err != nil {
			return nil, errdefs.Wrap(errdefs.InvalidArguments, err, "the tool's stream")
		}
		return values.Encode(value)
	}
}

// lines gives a chunk for each line, unless encode returns nil for it. A line includes its line break.
func lines(text io.Reader, encode func(line []byte) ([]byte, error)) Chunks {
	bounded := &chunkLimit{from: text}
	in, number := bufio.NewReader(bounded), 0
	return func() (chunk []byte, _ error) {
		for chunk == nil {
			bounded.size = 0
			number++
			line, err := in.ReadBytes('\n')
			if len(line) == 0 || (err != nil && !errors.Is(err, io.EOF)) {
				return nil, err
			}
			if !utf8.Valid(line) {
				return nil, web.Refusal(http.StatusBadRequest, "line %d isn't text in the charset of the Content-Type, which is UTF-8 by default", number)
			}
			chunk, err = encode(line)
			if err != nil {
				return nil, web.Refusal(http.StatusBadRequest, "line %d isn't one value in JSON: %.200v", number, err)
			}
		}
		return chunk, nil
	}
}

func lineOfJSON(line []byte) ([]byte, error) {
	if len(bytes.TrimSpace(line)) == 0 {
		return nil, nil
	}
	return values.FromJSON(line)
}

// items gives a chunk for each item of a JSON array.
func items(text io.Reader) Chunks {
	bounded := &chunkLimit{from: text}
	in, number := json.NewDecoder(bounded), 0
	return func() ([]byte, error) {
		bounded.size = 0
		number++
		chunk, isEnd, err := nextItem(in, number)
		if isEnd {
			return nil, io.EOF
		}
		if _, isRefusal := errors.AsType[*errdefs.Error](err); err != nil && !isRefusal {
			err = web.Refusal(http.StatusBadRequest, "the stream isn't one whole JSON array, at item %d: %.200v", number, err)
		}
		return chunk, err
	}
}

func nextItem(in *json.Decoder, number int) (chunk []byte, isEnd bool, err error) {
	if number == 1 {
		if first, err := in.Token(); first != json.Delim('[') {
			return nil, false, cmp.Or(err, errors.New("it must begin with ["))
		}
	}
	if !in.More() {
		if _, err := in.Token(); err != nil {
			return nil, false, err
		}
		_, err := in.Token()
		return nil, errors.Is(err, io.EOF), cmp.Or(err, errors.New("more follows the array"))
	}
	var item json.RawMessage
	if err := in.Decode(&item); err != nil {
		return nil, false, err
	}
	if !utf8.Valid(item) {
		return nil, false, errors.New("it isn't UTF-8")
	}
	chunk, err = values.FromJSON(item)
	return chunk, false, err
}

// chunkLimit fails once more than maxHeld bytes were read. Its user resets size for each chunk.
type chunkLimit struct {
	from io.Reader
	size int
}

func (l *chunkLimit) Read(p []byte) (int, error) {
	if l.size > maxHeld {
		return 0, errTooLarge()
	}
	n, err := l.from.Read(p)
	l.size += n
	return n, err
}
