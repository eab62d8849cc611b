package mcptool

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/proto/values"
)

// unseenAdvice keeps a model from taking for granted that its user has seen a chart.
const unseenAdvice = ". You aren't sent that, and the user sees it only if the client shows this result's outputs. " +
	"To be sure, show a PNG or print text."

// maxProse is how many bytes of a cell's Markdown and LaTeX a model gets.
const maxProse = 64 << 10

// dataURI finds a picture that is embedded in Markdown.
var dataURI = regexp.MustCompile(`(;base64,)[A-Za-z0-9+/=]+`)

// withoutBundles returns the result of a cell as a model reads it: with a sentence in place of outputs, and without data,
// which repeats value, and the empty fields. It returns any result without outputs as it is.
func withoutBundles(t driver.Tool, payload []byte) []byte {
	var cell struct {
		Outputs *[]struct {
			Bundle map[string]string `json:"bundle"`
		} `json:"outputs"`
	}
	if !strings.Contains(t.OutputSchema, `"x-bundles"`) || values.Decode(payload, &cell) != nil || cell.Outputs == nil {
		return payload
	}
	var bundles []map[string]string
	var prose []string
	room := maxProse
	for _, output := range *cell.Outputs {
		if text := dataURI.ReplaceAllString(media.Prose(output.Bundle), "${1}…"); text != "" && len(text) <= room {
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
		return payload
	}
	return out.Bytes()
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
