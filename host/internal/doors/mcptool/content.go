package mcptool

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	fastjson "github.com/segmentio/encoding/json"
	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

const typeJSON = "application/json"

// Result returns a result as blocks, and as structured content, in which programs find all its bytes.
func Result(t driver.Tool, payload []byte) (*mcp.CallToolResult, error) {
	if block := onlyBlockOf(t, payload); block != nil {
		return &mcp.CallToolResult{Content: []mcp.Content{withBlob(block)}}, nil
	}
	b := builder{tool: t.Name}
	structured, err := b.convert(payload)
	if err != nil {
		return nil, err
	}
	if err := b.add(withoutBundles(t, payload)); err != nil {
		return nil, err
	}
	if _, isFile := fileOf(payload); isFile {
		b.blocks[0] = withBlob(b.blocks[0])
	}
	return &mcp.CallToolResult{Content: b.blocks, StructuredContent: map[string]json.RawMessage{"result": structured}}, nil
}

// UnstructuredResult returns a result only as blocks, which have each file once.
func UnstructuredResult(t driver.Tool, payload []byte) (*mcp.CallToolResult, error) {
	b := builder{tool: t.Name}
	if err := b.addResult(t, payload); err != nil {
		return nil, err
	}
	return &mcp.CallToolResult{Content: b.blocks}, nil
}

// addResult adds the blocks of a tool's whole result.
func (b *builder) addResult(t driver.Tool, payload []byte) error {
	if block := onlyBlockOf(t, payload); block != nil {
		b.blocks = append(b.blocks, block)
		return nil
	}
	if _, err := b.convert(payload); err != nil { // The builder needs a well-formed value.
		return err
	}
	return b.add(withoutBundles(t, payload))
}

// onlyBlockOf returns the block of a result that is just a picture or a file, or nil.
func onlyBlockOf(t driver.Tool, payload []byte) mcp.Content {
	if picture := pictureOf(t, payload); picture != nil {
		return picture
	}
	if f, ok := fileOf(payload); ok && !IsStructured(t) {
		return f.block(uriOf(t.Name, f))
	}
	return nil
}

// pictureOf returns the image of a tool that declares one and has sent pixels, or nil.
func pictureOf(t driver.Tool, payload []byte) mcp.Content {
	if !strings.Contains(t.OutputSchema, `"x-image"`) || IsStructured(t) {
		return nil
	}
	picture := media.PNG(payload)
	if picture == nil {
		return nil
	}
	return &mcp.ImageContent{Data: picture, MIMEType: media.PNGType}
}

// Resource returns a result as the contents of a resource, followed by the files inside it. An empty
// mediaType is taken from the result, and a picture always has its true type.
func Resource(uri, mediaType string, payload []byte) ([]*mcp.ResourceContents, error) {
	if f, ok := fileOf(payload); ok {
		if !f.isPicture() {
			f.mediaType = cmp.Or(mediaType, f.mediaType)
		}
		return []*mcp.ResourceContents{f.contents(uri)}, nil
	}
	if _, err := jsontool.Result(payload); err != nil {
		return nil, err
	}
	all := []*mcp.ResourceContents{{URI: uri}}
	payload, err := replaceFiles(payload, func(f file) string {
		own := uri + "#" + strconv.Itoa(len(all))
		all = append(all, f.contents(own))
		return own
	})
	if err != nil {
		return nil, err
	}
	text, textType, err := textOf(payload)
	all[0].Text, all[0].MIMEType = text, cmp.Or(mediaType, textType)
	if textType == typeJSON && !strings.Contains(mediaType, "json") && !strings.HasPrefix(mediaType, "text/plain") {
		all[0].MIMEType = typeJSON // A data frame that is declared as CSV is still JSON.
	}
	return all, err
}

// Messages returns a result as the messages of a prompt. The result is a message or a list of messages.
// A message is a map with a role and a content; any other value is a content of the user.
func Messages(tool string, payload []byte) (messages []*mcp.PromptMessage, err error) {
	whole, err := jsontool.Result(payload)
	if err != nil {
		return nil, err
	}
	if string(whole) == "null" {
		return nil, errdefs.New(errdefs.InvalidResult, "the prompt %s has returned None, and must return its messages", tool)
	}
	items, ok := itemsOf(payload)
	if !ok {
		items = []msgpack.RawMessage{payload}
	}
	b := builder{tool: tool}
	for _, item := range items {
		role, content := messageOf(item)
		if role != "user" && role != "assistant" {
			return nil, errdefs.New(errdefs.InvalidResult, `the prompt %s has a message with the role %.40q; MCP has only "user" and "assistant"`, tool, role)
		}
		if block := blockOf(content); block != nil {
			b.blocks = append(b.blocks, block)
		} else if err := b.add(content); err != nil {
			return nil, err
		}
		for _, block := range b.blocks[len(messages):] {
			messages = append(messages, &mcp.PromptMessage{Role: mcp.Role(role), Content: block})
		}
	}
	return messages, nil
}

func messageOf(value []byte) (role string, content []byte) {
	var members map[string]msgpack.RawMessage
	if msgpack.Unmarshal(value, &members) != nil || len(members) != 2 {
		return "user", value
	}
	content, hasContent := members["content"]
	if !hasContent || msgpack.Unmarshal(members["role"], &role) != nil {
		return "user", value
	}
	if content == nil { // The decoder gives no bytes for None.
		content = []byte{msgpcode.Nil}
	}
	return role, content
}

// blockOf reads a content that has the protocol's own form, such as {"type": "text", "text": "…"}. It returns
// nil for any other value.
func blockOf(content []byte) mcp.Content {
	text, _ := jsontool.Result(content) // Messages has checked the whole.
	var members map[string]any
	if json.Unmarshal(text, &members) != nil {
		return nil
	}
	kind, _ := members["type"].(string)
	needs := map[string][]string{"text": {"text"}, "image": {"data", "mimeType"}, "audio": {"data", "mimeType"}, "resource": {"resource"}}[kind]
	isBlock := len(needs) > 0 && !slices.ContainsFunc(needs, func(name string) bool { return members[name] == nil })
	for name := range members {
		isBlock = isBlock && (slices.Contains(needs, name) || slices.Contains([]string{"type", "annotations", "_meta"}, name))
	}
	var message mcp.PromptMessage
	if !isBlock || json.Unmarshal(slices.Concat([]byte(`{"content":`), text, []byte("}")), &message) != nil {
		return nil
	}
	return message.Content
}

// builder gathers the blocks of one result, and numbers its files.
type builder struct {
	tool   string
	blocks []mcp.Content
	files  int
	data   int // how many values have had their encoded data attached

	last conversion
}

// conversion is a value and its JSON.
type conversion struct {
	value, text []byte
	hasFiles    bool
}

// convert returns a value as JSON, which mustn't be changed. The check, the text and the structured content of most
// results are of the same value, so it keeps the last conversion.
func (b *builder) convert(value []byte) ([]byte, error) {
	if b.last.text == nil || !bytes.Equal(value, b.last.value) {
		text, err := forms.JSON(value, jsontool.Result)
		if err != nil {
			return nil, err
		}
		if forms.HasJSON(value) && !fastjson.Valid(text) { // It becomes a part of a message, to which a worker mustn't add.
			return nil, errdefs.New(errdefs.InvalidResult, "the worker has written malformed JSON")
		}
		b.last = conversion{value, text, hasFiles(value)}
	}
	return b.last.text, nil
}

// hasFiles is the function of that name, and needs no walk for the value that was converted last.
func (b *builder) hasFiles(value []byte) bool {
	if bytes.Equal(value, b.last.value) {
		return b.last.hasFiles
	}
	return hasFiles(value)
}

// add adds the blocks of a value. A list with a file among its items gives blocks in the order of its items.
func (b *builder) add(value []byte) error {
	if !b.hasFiles(value) {
		return b.addText(value)
	}
	if f, ok := fileOf(value); ok {
		b.attach(f)
		return nil
	}
	items, _ := itemsOf(value)
	if !slices.ContainsFunc(items, isAttachedFile) {
		return b.addText(value)
	}
	for _, item := range items {
		add := b.addText
		if isAttachedFile(item) {
			add = b.add
		}
		if err := add(item); err != nil {
			return err
		}
	}
	return nil
}

func isAttachedFile(value msgpack.RawMessage) bool {
	f, ok := fileOf(value)
	return ok && f.isAttached()
}

// addText adds a value as text, and then the files inside it.
func (b *builder) addText(value []byte) error {
	block := &mcp.TextContent{}
	b.blocks = append(b.blocks, block)
	if len(value) > 0 && msgpcode.IsString(value[0]) {
		return values.Decode(value, &block.Text)
	}
	encoded, err := b.jsonOf(value)
	if err != nil {
		return err
	}
	block.Text, _, err = unquoted(encoded)
	return err
}

func (b *builder) attach(f file) (uri string) {
	uri = b.nextURI(f)
	b.blocks = append(b.blocks, f.block(uri))
	return uri
}

func (b *builder) nextURI(f file) string {
	b.files++
	return uriOf(b.tool+"/"+strconv.Itoa(b.files), f)
}

func uriOf(place string, f file) string {
	return strings.TrimSuffix("snakepit://result/"+place+"/"+url.PathEscape(f.Name), "/")
}

// textOf returns a string without its quotes, and any other value as JSON.
func textOf(value []byte) (text, mediaType string, err error) {
	encoded, err := jsontool.Result(value)
	if err != nil {
		return "", typeJSON, err
	}
	return unquoted(encoded)
}

func unquoted(encoded []byte) (text, mediaType string, err error) {
	if encoded[0] != '"' {
		return string(encoded), typeJSON, nil
	}
	if bytes.IndexByte(encoded, '\\') < 0 {
		return string(encoded[1 : len(encoded)-1]), "text/plain", nil
	}
	err = json.Unmarshal(encoded, &text)
	return text, "text/plain", err
}
