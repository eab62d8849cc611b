package mcptool

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Some clients give their model a result's structured content in the place of its blocks. So a compact result has that
// content only where it says the same as the text.

// encodedData finds the base64 in the JSON of a value that has no plainer form, such as a very large array.
var encodedData = regexp.MustCompile(`(\{"\$array":\{[^{}]*"data":|\{"\$arrow":|\{"\$ext":\[-?\d+,)"([A-Za-z0-9+/=]*)"`)

// CompactResult returns a result as blocks. It adds structured content, unless the result is meant for blocks alone. In that
// content the URIs of the blocks stand for their bytes.
func CompactResult(t driver.Tool, payload []byte) (*mcp.CallToolResult, error) {
	b := builder{tool: t.Name}
	if err := b.addResult(t, payload); err != nil {
		return nil, err
	}
	result := &mcp.CallToolResult{Content: b.blocks}
	if ShowsMedia(t) || (!IsStructured(t) && slices.ContainsFunc(b.blocks, isAttachment)) {
		return result, nil
	}
	same := builder{tool: t.Name, last: b.last}
	structured, err := same.jsonOf(payload)
	result.StructuredContent = map[string]json.RawMessage{"result": structured}
	return result, err
}

// CompactOutputSchema is [OutputSchema] for [CompactResult].
func CompactOutputSchema(t driver.Tool) jsontool.Schema {
	output := OutputSchema(t)
	if output == nil || ShowsMedia(t) {
		return nil
	}
	jsontool.Walk(output, func(part schema) {
		if part["contentEncoding"] != nil { // A URI may stand there.
			delete(part, "contentEncoding")
			delete(part, "minLength")
			delete(part, "maxLength")
		}
	})
	return output
}

// ShowsMedia reports whether a tool declares a picture, a file or a cell's outputs anywhere in its result.
func ShowsMedia(t driver.Tool) bool {
	return slices.ContainsFunc([]string{`"x-image"`, `"$file"`, `"x-bundles"`}, func(mark string) bool { return strings.Contains(t.OutputSchema, mark) })
}

func isAttachment(block mcp.Content) bool {
	_, isText := block.(*mcp.TextContent)
	return !isText
}

// jsonOf returns a value as JSON, and attaches the files and the encoded data inside it.
func (b *builder) jsonOf(value []byte) (_ []byte, err error) {
	if b.hasFiles(value) {
		if value, err = replaceFiles(value, b.attach); err != nil {
			return nil, err
		}
	}
	text, err := b.convert(value)
	hasForm := func(form string) bool { return bytes.Contains(text, []byte(form)) }
	if err != nil || !slices.ContainsFunc([]string{`$array":`, `$arrow":`, `$ext":`}, hasForm) { // A search for a rare byte is quick.
		return text, err
	}
	return encodedData.ReplaceAllFunc(text, b.attachData), nil
}

// attachData returns a match of encodedData with the URI of a new block in the place of its base64.
func (b *builder) attachData(match []byte) []byte {
	start := bytes.LastIndexByte(match[:len(match)-1], '"')
	content, err := base64.StdEncoding.DecodeString(string(match[start+1 : len(match)-1]))
	if err != nil || len(content) <= maxInline {
		return match
	}
	b.data++
	f := file{values.File{Content: content}, media.UnknownType}
	uri := uriOf(b.tool+"/data"+strconv.Itoa(b.data), f)
	b.blocks = append(b.blocks, f.block(uri))
	return strconv.AppendQuote(slices.Clone(match[:start]), uri)
}
