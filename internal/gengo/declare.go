package gengo

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

var (
	plainKey = regexp.MustCompile(`^[\pL\p{Nd}_$@][\pL\p{Nd}_$@.:/-]*$`) // what a json tag can name
	number   = regexp.MustCompile(`^-?\d+(\.\d+)?(e[+-]?\d+)?$`)
)

// declare gives the name of a type, and has it written at its first use. A class is declared once for
// all tools, and a type without a name once for each place.
func (f *file) declare(t *tooltypes.Type, place string, write func(name string) string) string {
	name := exported(cmp.Or(t.Name, place))
	key := identity(t)
	if t.Name == "" && t.Kind != tooltypes.Struct {
		key += name
	}
	if known, ok := f.declared[key]; ok {
		return known
	}
	if f.classes[name] {
		name += "Input"
	}
	name = f.names.claim(name)
	f.declared[key] = name
	code := write(name)
	f.types = append(f.types, code)
	return name
}

// identity is a text that two types share if one Go type serves for both.
func identity(t *tooltypes.Type) string {
	var text strings.Builder
	seen := map[*tooltypes.Type]int{}
	var write func(*tooltypes.Type)
	write = func(t *tooltypes.Type) {
		t = t.Resolved()
		if n, ok := seen[t]; ok {
			fmt.Fprintf(&text, "#%d", n)
			return
		}
		seen[t] = len(seen)
		fmt.Fprintf(&text, "(%q %q %d %t %q", t.Kind, t.Name, t.Rank, t.Ordered, t.Members)
		for _, field := range t.Fields {
			fmt.Fprintf(&text, "%q=%q", field.Key, field.Default)
		}
		for _, part := range t.Parts() {
			write(part)
		}
		text.WriteString(")")
	}
	write(t)
	return text.String()
}

func (f *file) enum(t *tooltypes.Type, place string) string {
	return f.declare(t, place, func(name string) string {
		var constants strings.Builder
		var literals, texts []string
		for _, m := range t.Members {
			texts = append(texts, m.Name)
		}
		members := stableNames(texts, memberName)
		for _, m := range t.Members {
			value := m.Value
			if t.Of[0].Kind == tooltypes.Str {
				value = strconv.Quote(value)
			} else if !number.MatchString(value) {
				continue // Go has no constant for an infinity
			}
			fmt.Fprintf(&constants, "%s %s = %s\n", f.names.claim(name+members[m.Name]), name, value)
			literals = append(literals, value)
		}
		return classComment(t, name) +
			fmt.Sprintf("type %s %s\n\n// The values of [%[1]s].\nconst (\n%[3]s)\n", name, f.typeOf(t.Of[0], name), &constants) +
			isMemberCode(t, name, literals)
	})
}

// isMemberCode writes the method by which the decoder refuses a value that an enum doesn't have.
func isMemberCode(t *tooltypes.Type, name string, literals []string) string {
	if t.Flags || len(literals) == 0 || t.Of[0].Kind == "float" {
		return ""
	}
	slices.Sort(literals)
	return fmt.Sprintf("\n// IsMember reports whether v is one of the constants.\nfunc (v %s) IsMember() bool {\nswitch v {\ncase %s:\nreturn true\n}\nreturn false\n}\n",
		name, strings.Join(slices.Compact(literals), ", "))
}

func memberName(name string) string {
	if name == strings.ToUpper(name) {
		name = strings.ToLower(name)
	}
	if number.MatchString(name) {
		name = strings.NewReplacer("-", " minus ", ".", " point ").Replace(name)
	}
	if strings.HasSuffix(name, "-") {
		name += "minus"
	} else if strings.HasPrefix(name, "-") {
		name = "minus" + name
	}
	name = strings.NewReplacer("+", " plus ", "#", " sharp ", "<", " less ", ">", " greater ", "=", " equal ", "!", " not ", "*", " star ", "%", " percent ").Replace(name)
	return cmp.Or(camel(name), "Value")
}

func classComment(t *tooltypes.Type, name string) string {
	if t.Name == "" {
		return comment(name + " is named after the place where the tools use it.")
	}
	return comment(fmt.Sprintf("%s is the class %s.\n\n%s", name, t.Name, t.Doc))
}

func (f *file) structure(t *tooltypes.Type, place string) string {
	if t.Name == "File" && len(t.Fields) == 2 && t.Fields[0].Key == "$file" {
		return f.imported("values.File")
	}
	return f.declare(t, place, func(name string) string {
		return classComment(t, name) + f.structCode(t, name, name, f.inputs[identity(t)])
	})
}

// structCode declares a struct. The types of its fields that need a name get one that starts with place.
// taken lists the classes that tools take as this struct; it's empty for a struct that only results have.
func (f *file) structCode(t *tooltypes.Type, name, place string, taken []*tooltypes.Type) string {
	var fields strings.Builder
	names, keys := scope{"MarshalJSON": true, "UnmarshalJSON": true}, map[string]bool{}
	isInput, needsMethods := len(taken) > 0, t.Ordered || t.Rest != nil
	var texts []string
	for _, field := range t.Fields {
		texts = append(texts, cmp.Or(field.Name, field.Key))
	}
	stable := stableNames(texts, exported)
	for i, field := range t.Fields {
		if keys[field.Key] { // two fields with one alias get the same value
			continue
		}
		keys[field.Key] = true
		fieldName := names.claim(stable[cmp.Or(field.Name, field.Key)])
		goType := f.fieldType(t, field, place+fieldName)
		needsMethods = needsMethods || isForeignToJSON(field, goType)
		tag := tagOf(t, field, goType, keyMarks(t, i, taken))
		fmt.Fprintf(&fields, "%s%s %s `%s`\n", comment(field.Doc+"\n"+noteOn(field, goType)), fieldName, goType, tag)
	}
	if len(t.Fields) == 0 && ignoresKeys(t, taken) {
		fields.WriteString("_ struct{} `snakepit:\"open\"`\n")
	}
	if t.Rest != nil {
		rest := names.claim("Extra")
		fmt.Fprintf(&fields, "// %[1]s has all other keys.\n%[1]s map[string]%s `json:\"-\" snakepit:\"rest\"`\n", rest, f.typeOf(t.Rest, place+rest))
	}
	code := fmt.Sprintf("type %s struct {\n%s}\n", name, &fields)
	if needsMethods {
		code += f.jsonMethods(name, isInput)
	}
	return code
}

// fieldType gives an optional field a type whose zero value can only mean "take the default".
func (f *file) fieldType(owner *tooltypes.Type, field tooltypes.Field, place string) string {
	goType := f.typeOf(field.Type, place)
	isContainer := strings.HasPrefix(goType, "[]") || strings.HasPrefix(goType, "map[")
	switch {
	case goType == anyType, constantOf(field) != "",
		field.Default == tooltypes.Required && !holds(field.Type, owner, map[*tooltypes.Type]bool{}),
		field.Default == tooltypes.DefaultNone && strings.HasPrefix(goType, "*"),
		field.Default == tooltypes.DefaultEmpty && isContainer:
		return goType
	}
	return "*" + goType
}

// holds reports whether a value of type t has the struct owner in its own memory, which Go doesn't
// allow for a field of owner.
func holds(t, owner *tooltypes.Type, seen map[*tooltypes.Type]bool) bool {
	t = t.Resolved()
	if t == owner || seen[t] {
		return t == owner
	}
	seen[t] = true
	if t.Kind == tooltypes.Tuple {
		return slices.ContainsFunc(t.Of, func(item *tooltypes.Type) bool { return holds(item, owner, seen) })
	}
	return slices.ContainsFunc(t.Fields, func(f tooltypes.Field) bool { return f.Default == tooltypes.Required && holds(f.Type, owner, seen) })
}

// constantOf gives the only text that a field can have, as the tag in a union's class; else it's empty.
func constantOf(field tooltypes.Field) string {
	t := field.Type
	mayLack := field.Default == tooltypes.DefaultNone || field.Default == tooltypes.DefaultAbsent
	if t.Kind != tooltypes.Enum || t.Name != "" || len(t.Members) != 1 || t.Of[0].Kind != tooltypes.Str || mayLack {
		return ""
	}
	return t.Members[0].Value
}

// noteOn says what a field's Go type doesn't show.
func noteOn(field tooltypes.Field, goType string) string {
	switch {
	case constantOf(field) != "":
		return "It needn't be set."
	case strings.HasPrefix(goType, "**"):
		return fmt.Sprintf("nil stands for the default, and new(%s) for None.", goType[1:])
	case goType == anyType && field.Type.Kind == tooltypes.Union:
		return fmt.Sprintf("One of %s.", field.Type)
	}
	return ""
}

// isArray reports whether a type is an ndarray with a dtype, or that or None. Byte strings don't count,
// because in Go they look like rows of uint8.
func isArray(t *tooltypes.Type) bool {
	options, _ := t.Options()
	return len(options) == 1 && options[0].Kind == tooltypes.Array && len(options[0].Of) == 1 && options[0].Of[0].Kind != "bytes"
}

// hasImages reports whether a type is an argument's image or a list of images, or that or None.
func hasImages(t *tooltypes.Type) bool {
	options, _ := t.Options()
	return len(options) == 1 && (options[0].Kind == tooltypes.Image || options[0].Kind == tooltypes.List && hasImages(options[0].Of[0]))
}

func tagOf(owner *tooltypes.Type, field tooltypes.Field, goType string, keyMarks []string) string {
	var marks []string
	if owner.Ordered {
		marks = append(marks, "ordered")
	}
	if isArray(field.Type) {
		marks = append(marks, "array")
	}
	if hasImages(field.Type) {
		marks = append(marks, "image")
	}
	marks = append(marks, keyMarks...)
	name := field.Key
	if !plainKey.MatchString(name) {
		name, marks = "-", append(marks, "key="+url.QueryEscape(field.Key))
	}
	switch {
	case constantOf(field) != "":
		marks = append(marks, "const="+url.QueryEscape(constantOf(field)))
	case field.Default != tooltypes.Required && name == "-":
		marks = append(marks, "omitzero")
	case field.Default != tooltypes.Required:
		name += ",omitzero"
	case goType == anyType || strings.HasPrefix(goType, "*"):
		marks = append(marks, "required")
	}
	if len(marks) == 0 {
		return fmt.Sprintf("json:%q", name)
	}
	return fmt.Sprintf("json:%q snakepit:%q", name, strings.Join(marks, "&"))
}
