package httptool

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/jsontool"
)

const (
	defsPrefix  = "#/$defs/"
	furtherKeys = "additionalProperties"
)

// use says where a tool has a class. Its value ends the name of a class that has two forms.
type use string

const (
	asArgument use = "Input"
	asResult   use = "Output"
)

// class is one tool's copy of a class or an enum. In a schema it stands where a reference's text belongs,
// until nameInto has found its name.
type class struct {
	title, tool string
	use         use
	schema      object
	fields      []string // their names in Python; empty if the tool's types don't have the class
	key         string   // equal for the copies of one class
	name        string   // of its component
}

// MarshalJSON makes the key of a class depend on the keys of the classes that it refers to.
func (c *class) MarshalJSON() ([]byte, error) { return json.Marshal(c.key) }

// classes merges the copies of each class, since every schema brings its own definitions.
type classes struct{ all []*class }

// collect takes the classes out of a schema, and returns what is left.
func (cs *classes) collect(t tool, as use, root object) object {
	defs, _ := root["$defs"].(object)
	delete(root, "$defs")
	if as == asArgument {
		delete(root, "title") // the arguments are no class
	}
	add := func(title string, schema object) *class {
		cs.all = append(cs.all, &class{title: title, tool: t.id, use: as, schema: schema, fields: fieldNames(t.Signature, title)})
		return cs.all[len(cs.all)-1]
	}
	defined, schemas := map[string]*class{}, []any{root}
	for _, name := range slices.Sorted(maps.Keys(defs)) {
		schema, _ := defs[name].(object)
		if schema == nil {
			schema = object{}
		}
		defined[defsPrefix+name] = add(titleOfDefinition(name, schema), schema)
		schema[isDefinition] = true
		schemas = append(schemas, schema)
	}
	enums := enumNames(t.Signature)
	jsontool.Walk(schemas, func(part object) {
		title := titleOfInline(part, enums)
		if as == asResult {
			loosenTuple(part)
		}
		normalize(part)
		if as == asArgument {
			describeOtherForms(part)
		}
		link(part, defined)
		if title != "" {
			part["$ref"] = add(title, takeClass(part))
		}
	})
	return root
}

// link replaces the references in $ref and in the mapping of a discriminator.
func link(part object, defined map[string]*class) {
	for key, value := range part {
		if text, _ := value.(string); defined[text] != nil {
			part[key] = defined[text]
		}
	}
}

// takeClass removes a class from the place where it's used, and leaves what describes that use.
func takeClass(part object) object {
	schema := maps.Clone(part)
	delete(schema, "default")
	maps.DeleteFunc(part, func(key string, _ any) bool { return key != "default" && key != "description" })
	return schema
}

// nameInto adds one component for each distinct class, and writes all references.
func (cs *classes) nameInto(schemas object, tools []tool) {
	cs.findKeys()
	taken := takenNames{}
	for name := range schemas {
		taken.take(name)
	}
	own := maps.Clone(taken)
	var referring []any
	for _, t := range tools {
		taken.take(t.id + ".body")
		taken.take(t.id + ".form")
		referring = append(referring, t.input, t.output)
	}
	distinct, byKey, byTitle := cs.distinct()
	if slices.ContainsFunc(distinct, (*class).isFile) {
		own.take(fileTitle)
	}
	for _, c := range distinct {
		c.name = taken.take(c.nameAmong(byTitle[c.title], own))
		schemas[c.name] = c.schema
		referring = append(referring, c.schema)
	}
	jsontool.Walk(referring, func(part object) {
		for key, value := range part {
			if c, ok := value.(*class); ok {
				part[key] = "#/components/schemas/" + byKey[c.key].name
			}
		}
	})
}

// findKeys hashes the classes until no further ones turn out to differ. Each round looks one reference
// deeper, which also ends for classes that contain themselves.
func (cs *classes) findKeys() {
	for before := -1; ; {
		keys, distinct := make([]string, len(cs.all)), map[string]bool{}
		for i, c := range cs.all {
			keys[i] = c.hash()
			distinct[keys[i]] = true
		}
		for i, c := range cs.all {
			c.key = keys[i]
		}
		if len(distinct) == before {
			return
		}
		before = len(distinct)
	}
}

// hash leaves out what a parameter may have said about its class, and that an argument may have no further keys. A
// result has none either.
func (c *class) hash() string {
	schema := maps.Clone(c.schema)
	delete(schema, "description")
	delete(schema, "examples")
	if c.isClosed() {
		delete(schema, furtherKeys)
	}
	if members, ok := schema["enum"].([]any); ok {
		schema["enum"] = membersKey(members)
	}
	text, _ := json.Marshal([]any{c.title, c.key, schema}) // it was read from JSON
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// distinct picks one copy of each class. The order doesn't depend on that of any map, so the names don't.
func (cs *classes) distinct() (all []*class, byKey map[string]*class, byTitle map[string][]*class) {
	order := map[*class]string{}
	for _, c := range cs.all {
		order[c] = fmt.Sprint(c.tool, " ", c.use, c.key, c.schema["description"], c.schema["examples"], c.schema["enum"])
	}
	slices.SortFunc(cs.all, func(a, b *class) int { return strings.Compare(order[a], order[b]) })
	byKey, byTitle = map[string]*class{}, map[string][]*class{}
	for _, c := range cs.all {
		if byKey[c.key] == nil {
			all, byKey[c.key] = append(all, c), c
			byTitle[c.title] = append(byTitle[c.title], c)
		}
		if c.isClosed() {
			byKey[c.key].schema[furtherKeys] = false
		}
	}
	return all, byKey, byTitle
}

// nameAmong returns the name that a class wants. own has the names of Snakepit's components, which never give way.
func (c *class) nameAmong(sameTitle []*class, own takenNames) string {
	rivals := slices.DeleteFunc(slices.Clone(sameTitle), func(other *class) bool {
		return other == c || other.isFile() != c.isFile()
	})
	switch {
	case !c.isFile() && own[bareName(c.title)]:
		return c.tool + "." + c.title
	case len(rivals) == 0:
		return c.title
	case len(rivals) == 1 && c.isOtherFormOf(rivals[0]):
		return c.title + "-" + string(c.use)
	}
	return c.tool + "." + c.title
}

func (c *class) isClosed() bool {
	isOpen, says := c.schema[furtherKeys].(bool)
	return says && !isOpen
}

func (c *class) isFile() bool { return isNamedFile(c.schema) }

// isOtherFormOf reports whether two classes of one title are the argument and the result of one Python class.
// Schemas don't name a class's module, so a field in common has to tell.
func (c *class) isOtherFormOf(other *class) bool {
	if c.use == other.use {
		return false
	}
	if len(c.fields) == 0 || len(other.fields) == 0 {
		return true
	}
	return slices.ContainsFunc(c.fields, func(name string) bool { return slices.Contains(other.fields, name) })
}

var (
	notInName = regexp.MustCompile(`[^a-zA-Z0-9._-]+`)
	notInType = regexp.MustCompile(`[._-]`)
)

// takenNames has names without their case and punctuation, which generators drop.
type takenNames map[string]bool

// take returns a valid name that is like the wanted one, and isn't taken.
func (taken takenNames) take(wanted string) string {
	stem := strings.Trim(notInName.ReplaceAllString(wanted, "_"), "_")
	if stem == "" {
		stem = "Class"
	}
	name := stem
	for n := 2; ; n++ {
		bare := bareName(name)
		if !taken[bare] {
			taken[bare] = true
			return name
		}
		name = fmt.Sprint(stem, n)
	}
}

func bareName(name string) string { return strings.ToLower(notInType.ReplaceAllString(name, "")) }
