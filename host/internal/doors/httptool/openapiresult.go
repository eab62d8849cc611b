package httptool

import "strings"

// resultKinds says what a tool's result may be. A result without a schema has neither file nor value set.
type resultKinds struct {
	file    bool // bytes or a file, which are sent as they are
	value   bool // anything else, which is sent as JSON
	picture bool // a value that can be asked for as a PNG
}

func kindsOf(output object) (kinds resultKinds) {
	defs, _ := output["$defs"].(object)
	options, isUnion := output["anyOf"].([]any)
	if !isUnion {
		options = []any{output}
	}
	for _, v := range options {
		option, _ := v.(object)
		ref, _ := option["$ref"].(string)
		class, _ := defs[strings.TrimPrefix(ref, defsPrefix)].(object)
		isFile := option["contentEncoding"] == "base64" || isNamedFile(class)
		kinds.file = kinds.file || isFile
		kinds.value = kinds.value || (!isFile && len(option) > 0)
		kinds.picture = kinds.picture || option["x-image"] != nil || output["x-image"] != nil
	}
	return kinds
}

func isNamedFile(class object) bool {
	properties, _ := class["properties"].(object)
	return properties["$file"] != nil
}

func (t tool) result() object {
	content := object{typeJSON: object{"schema": t.output}}
	description := "The result."
	if t.results.file && !t.results.value {
		// A generator that saw JSON here would ask for it, and save the JSON as the file.
		content = object{typeBytes: object{"schema": binary()}}
	}
	if t.results.file || !t.results.value {
		content["*/*"] = object{"schema": binary()}
		description += " A file has its own media type. With Accept: application/json it comes as JSON, in base64."
	}
	if t.results.picture {
		content["image/png"] = object{"schema": binary()}
	}
	if t.Stream {
		content[typeEvents] = object{"schema": object{"type": "string", "contentMediaType": typeJSON, "contentSchema": t.output["items"]}}
		content[typeLines] = object{"schema": object{"type": "string", "description": "An object in each line, with one of chunk, progress, alive, done and error."}}
	}
	return object{"description": description, "content": content}
}

// headers makes a generator that reads every answer as JSON ask for JSON, if the result may be a file.
// Generators that choose the header Accept by themselves ignore this parameter.
func (k resultKinds) headers() []object {
	if k.file != k.value {
		return nil
	}
	return []object{acceptJSON()}
}

func acceptJSON() object {
	return header("Accept", "With application/json, a file comes as JSON too.", object{"type": "string", "default": typeJSON})
}
