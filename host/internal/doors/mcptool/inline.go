package mcptool

import (
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/internal/jsontool"
)

// maxInlined bounds the bytes that copies of definitions add to a schema.
const maxInlined = 128 << 10

// inliner replaces references by copies of their definitions.
type inliner struct {
	definitions schema
	open        map[string]bool // the definitions that are being copied
	room        int
	failed      bool
}

// inlined returns a schema without references. It returns the original if that isn't possible.
func inlined(original schema) schema {
	definitions, ok := original["$defs"].(schema)
	if !ok {
		return original
	}
	root := decode(jsonOf(original))
	delete(root, "$defs")
	in := inliner{definitions: definitions, open: map[string]bool{}, room: maxInlined}
	jsontool.Walk(root, in.replace)
	if in.failed {
		return original
	}
	return root
}

func (in *inliner) replace(part schema) {
	delete(part, "discriminator") // Its mapping names definitions, and each option has its tag anyway.
	reference, ok := part["$ref"].(string)
	if !ok || in.failed {
		return
	}
	name := strings.TrimPrefix(reference, "#/$defs/")
	text := jsonOf(in.definitions[name])
	definition := decode(text)
	in.room -= len(text)
	if definition == nil || in.open[name] || in.room < 0 {
		in.failed = true
		return
	}
	in.open[name] = true
	jsontool.Walk(definition, in.replace)
	delete(in.open, name)
	delete(part, "$ref")
	for key, value := range definition {
		if _, isOwn := part[key]; !isOwn {
			part[key] = value
		}
	}
}

// decode returns nil for a text that is no object.
func decode(text string) (s schema) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&s) != nil {
		return nil
	}
	return s
}
