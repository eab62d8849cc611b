package mcptool

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/proto/values"
)

const (
	// maxText is the size up to which a file of text is sent as text, which a model reads.
	maxText = 256 << 10
	// maxInline is the size up to which bytes inside a result stay in its text. It's that of the longest common hash.
	maxInline = 64

	// These are from proto/VALUES.md.
	extTuple, extSet, extFrozenSet, extByteArray, extMap, extTable = 8, 9, 10, 13, 20, 21
	fileHead                                                       = "\x82\xa5$file"
)

// file is a snakepit.File, or bytes, which have no name.
type file struct {
	values.File

	mediaType string
}

// fileOf reads a value that is a File or bytes.
func fileOf(value []byte) (file, bool) {
	f, ok := values.FileOf(value)
	if !ok && isBytes(value) {
		ok = values.Decode(value, &f.Content) == nil
	}
	if !ok {
		return file{}, false
	}
	mediaType, _, _ := strings.Cut(media.TypeOf(f.Name, f.Content), ";")
	return file{f, mediaType}, true
}

func isBytes(value []byte) bool {
	code, _ := extensionOf(value)
	return code == extByteArray || (len(value) > 0 && msgpcode.IsBin(value[0]))
}

// extensionOf returns the code and the data of an extension. The code of any other value is zero.
func extensionOf(value []byte) (code int8, data []byte) {
	if len(value) == 0 || !msgpcode.IsExt(value[0]) {
		return 0, nil
	}
	code, size, err := msgpack.NewDecoder(bytes.NewReader(value)).DecodeExtHeader()
	if err != nil || size > len(value) {
		return 0, nil
	}
	return code, value[len(value)-size:]
}

func (f file) isMedia() bool {
	return strings.HasPrefix(f.mediaType, "image/") || strings.HasPrefix(f.mediaType, "audio/")
}

// isPicture reports whether the content, whatever its name, is of a format that the providers of models take.
func (f file) isPicture() bool {
	switch media.TypeOf("", f.Content) {
	case "image/png", "image/jpeg", "image/gif", "image/webp":
		return true
	}
	return false
}

// isAttached reports whether a file inside a larger value gets a block of its own.
func (f file) isAttached() bool {
	return f.Name != "" || len(f.Content) > maxInline
}

func (f file) block(uri string) mcp.Content {
	switch {
	case f.isPicture():
		return &mcp.ImageContent{Data: f.Content, MIMEType: f.mediaType}
	case strings.HasPrefix(f.mediaType, "audio/") && len(f.Content) > 0:
		return &mcp.AudioContent{Data: f.Content, MIMEType: f.mediaType}
	}
	return &mcp.EmbeddedResource{Resource: f.contents(uri)}
}

func (f file) contents(uri string) *mcp.ResourceContents {
	if f.isText() {
		if f.mediaType == media.UnknownType { // It's also the type of HTML, which is harmless as text.
			f.mediaType = "text/plain"
		}
		return &mcp.ResourceContents{URI: uri, MIMEType: f.mediaType, Text: string(f.Content)}
	}
	return &mcp.ResourceContents{URI: uri, MIMEType: f.mediaType, Blob: append([]byte{}, f.Content...)}
}

// isText goes by a file's type, and else by its content, since most kinds of text have no type of their own.
func (f file) isText() bool {
	isTextType := strings.HasPrefix(f.mediaType, "text/") || strings.HasSuffix(f.mediaType, "json") || strings.HasSuffix(f.mediaType, "yaml")
	if f.Name == "" || len(f.Content) > maxText || !utf8.Valid(f.Content) {
		return false
	}
	isControl := func(c rune) bool { return unicode.IsControl(c) && !unicode.IsSpace(c) }
	isDocument := f.isMedia() || f.mediaType == "application/pdf"
	return isTextType || (len(f.Content) > 0 && !isDocument && !bytes.ContainsFunc(f.Content, isControl))
}

// replaceFiles returns a copy of a value in which the content of each attached file is the text that
// replace returns. The value must be well formed.
func replaceFiles(value []byte, replace func(file) string) ([]byte, error) {
	var out bytes.Buffer
	in := bytes.NewReader(value)
	d := msgpack.NewDecoder(in)
	for in.Len() > 0 {
		rest := value[len(value)-in.Len():]
		if err := skipToken(d, rest); err != nil {
			return nil, err
		}
		if err := writeToken(&out, rest[:len(rest)-in.Len()], replace); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), nil
}

// skipToken reads the head of a list or a map, or else one whole value. rest is what d has yet to read.
func skipToken(d *msgpack.Decoder, rest []byte) (err error) {
	switch code := rest[0]; {
	case bytes.HasPrefix(rest, []byte(fileHead)):
		err = d.Skip()
	case isList(code):
		_, err = d.DecodeArrayLen()
	case msgpcode.IsFixedMap(code), code == msgpcode.Map16, code == msgpcode.Map32:
		_, err = d.DecodeMapLen()
	default:
		err = d.Skip()
	}
	return err
}

func isList(code byte) bool {
	return msgpcode.IsFixedArray(code) || code == msgpcode.Array16 || code == msgpcode.Array32
}

func writeToken(out *bytes.Buffer, token []byte, replace func(file) string) error {
	switch code, data := extensionOf(token); code {
	case extTuple, extSet, extFrozenSet, extMap, extTable:
		inner, err := replaceFiles(data, replace)
		if err == nil {
			err = msgpack.NewEncoder(out).EncodeExtHeader(code, len(inner))
		}
		out.Write(inner)
		return err
	}
	var text string
	f, isFile := fileOf(token)
	if isFile && f.isAttached() {
		text = replace(f)
	}
	switch {
	case text == "":
		out.Write(token)
		return nil
	case isBytes(token):
		return msgpack.NewEncoder(out).EncodeString(text)
	}
	out.WriteString(fileHead)
	return msgpack.NewEncoder(out).EncodeMulti(strings.ToValidUTF8(f.Name, "\uFFFD"), "content", text)
}

// itemsOf splits a list or a tuple. It returns false for any other value.
func itemsOf(value []byte) (items []msgpack.RawMessage, ok bool) {
	if code, data := extensionOf(value); code == extTuple {
		value = data
	}
	if len(value) == 0 || !isList(value[0]) {
		return nil, false
	}
	err := msgpack.Unmarshal(value, &items)
	return items, err == nil
}
