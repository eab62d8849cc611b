package mcptool

import (
	"bytes"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/proto/values"
)

// unseenAdvice keeps a model from taking for granted that its user has seen a chart.
const unseenAdvice = ". You aren't sent that, and the user sees it only if the client shows this result's outputs. " +
	"To be sure, show a PNG or print text."

// maxProse is how many bytes of a cell's Markdown and LaTeX a model gets.
const maxProse = 64 << 10

// maxRichBytes is how much of a cell's HTML and charts may reach a model without outputsNote. The usual table stays below.
const maxRichBytes = 16 << 10

// outputsNote is a block that is no text. Without one, pydantic-ai gives its model the structured content.
func outputsNote(tool string) mcp.Content {
	return &mcp.EmbeddedResource{Resource: &mcp.ResourceContents{
		URI: "snakepit://result/" + tool + "/outputs", MIMEType: "text/plain", Text: "The cell's rich outputs are only in the structured content.",
	}}
}

// withoutBundles returns the result of a cell as a model reads it: with a sentence in place of outputs, and without data,
// which repeats value, and the empty fields. It returns any result without outputs as it is.
// richBytes is the size of the outputs' forms other than plain text.
func withoutBundles(t driver.Tool, payload []byte) (short []byte, richBytes int) {
	var cell struct {
		Outputs *[]struct {
			Bundle map[string]string `json:"bundle"`
		} `json:"outputs"`
	}
	if !strings.Contains(t.OutputSchema, `"x-bundles"`) || values.Decode(payload, &cell) != nil || cell.Outputs == nil {
		return payload, 0
	}
	var bundles []map[string]string
	var prose []string
	room := maxProse
	for _, output := range *cell.Outputs {
		richBytes += richSize(output.Bundle)
		if text := media.Prose(output.Bundle); text != "" && len(text) <= room {
			prose, room = append(prose, text), room-len(text)
		} else {
			bundles = append(bundles, output.Bundle)
		}
	}
	members, err := membersForModel(payload)
	if len(prose) > 0 {
		members = append(members, "shown_texts", prose)
	}
	if unseen := media.Unseen(bundles); len(unseen) > 0 {
		members = append(members, "shown", "The cell has shown "+strings.Join(unseen, ", ")+unseenAdvice)
	}
	var out bytes.Buffer
	e := msgpack.NewEncoder(&out)
	if err != nil || e.EncodeMapLen(len(members)/2) != nil || e.EncodeMulti(members...) != nil {
		return payload, 0
	}
	return out.Bytes(), richBytes
}

func richSize(bundle map[string]string) (size int) {
	for _, form := range bundle {
		size += len(form)
	}
	return size - len(bundle["text/plain"])
}

// membersForModel lists keys and values by turns, in the order of the result.
func membersForModel(payload []byte) (members []any, err error) {
	d := msgpack.NewDecoder(bytes.NewReader(payload))
	count, err := d.DecodeMapLen()
	if err != nil {
		return nil, err
	}
	for range count {
		var key string
		var value msgpack.RawMessage
		if err := d.DecodeMulti(&key, &value); err != nil {
			return nil, err
		}
		if key != "outputs" && key != "data" && !isEmpty(value) {
			members = append(members, key, value)
		}
	}
	return members, nil
}

// isEmpty reports whether a value is null, false, 0, "", [] or {}. The decoder gives no bytes for null.
func isEmpty(value msgpack.RawMessage) bool {
	return slices.Contains([]string{"", "\xc0", "\xc2", "\x00", "\xa0", "\x90", "\x80"}, string(value))
}
