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

// hasFiles reports whether a well-formed value has a File or bytes anywhere inside.
func hasFiles(value []byte) bool {
	for token := range tokens(value) {
		switch code := token[0]; {
		case msgpcode.IsBin(code), code == fileHead[0] && len(token) > 1:
			return true
		case msgpcode.IsExt(code):
			if ext, data := extensionOf(token); ext == extByteArray || (holdsValues(ext) && hasFiles(data)) {
				return true
			}
		}
	}
	return false
}

func holdsValues(ext int8) bool {
	return ext == extTuple || ext == extSet || ext == extFrozenSet || ext == extMap || ext == extTable
}

// replaceFiles returns a copy of a value in which the content of each attached file is the text that
// replace returns. The value must be well formed.
func replaceFiles(value []byte, replace func(file) string) ([]byte, error) {
	var out bytes.Buffer
	for token := range tokens(value) {
		if err := writeToken(&out, token, replace); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), nil
}

func isList(code byte) bool {
	return msgpcode.IsFixedArray(code) || code == msgpcode.Array16 || code == msgpcode.Array32
}

func writeToken(out *bytes.Buffer, token []byte, replace func(file) string) error {
	if code, data := extensionOf(token); holdsValues(code) {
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
