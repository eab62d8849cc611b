package httptool

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// Kinds of types, beside those that package tooltypes names.
const (
	kindBytes = "bytes"
	kindFile  = "file" // the struct snakepit.File
)

// Tool is a tool with its hints and types. It's shared, and never changed.
type Tool struct {
	driver.Tool
	toolhints.Hints

	Signature *tooltypes.Signature
}

// maxCached bounds the bytes of the descriptions whose Tool is kept. Reloads bring new ones without end.
const maxCached = 32 << 20

var cached struct { //nolint:gochecknoglobals // the results of a pure function
	tools sync.Map // *Tool by driver.Tool
	bytes atomic.Int64
}

// ToolOf reads a tool's description, or remembers it.
func ToolOf(described driver.Tool) *Tool {
	found, _ := cached.tools.Load(described)
	if t, ok := found.(*Tool); ok {
		return t
	}
	const overhead = 1 << 10
	size := overhead + len(described.Types) + len(described.InputSchema) + len(described.OutputSchema)
	if cached.bytes.Add(int64(size)) > maxCached {
		cached.bytes.Store(0)
		cached.tools.Clear()
	}
	t := &Tool{Tool: described, Hints: toolhints.Of(described), Signature: signatureOf(described)}
	cached.tools.Store(described, t)
	return t
}

func signatureOf(t driver.Tool) *tooltypes.Signature {
	s, err := tooltypes.Read(tooltypes.Source{Types: t.Types, InputSchema: t.InputSchema, OutputSchema: t.OutputSchema, TakesChunks: t.InputStream != ""})
	if err != nil { // a client's host tool may have any description
		s = &tooltypes.Signature{Args: &tooltypes.Type{Kind: tooltypes.Struct}, Result: anyType()}
	}
	if s.Input == nil {
		s.Input = anyType()
	}
	return s
}

func anyType() *tooltypes.Type { return &tooltypes.Type{Kind: tooltypes.Any} }

// IsOffered reports whether HTTP serves the tool.
func (t *Tool) IsOffered() bool { return t.Kind == toolhints.Tool && !driver.IsReserved(t.Name) }

// TakesGet reports whether a GET may call the tool.
func (t *Tool) TakesGet() bool { return t.ReadOnly && t.InputStream == "" }

// FileParameters lists the parameters that take a file, or a list of files.
func (t *Tool) FileParameters() []tooltypes.Field {
	return slices.DeleteFunc(slices.Clone(t.Signature.Args.Fields), func(f tooltypes.Field) bool { return !takesFiles(f.Type) })
}

// NeedsFile reports whether a required parameter takes a file.
func (t *Tool) NeedsFile() bool {
	return slices.ContainsFunc(t.FileParameters(), func(f tooltypes.Field) bool { return f.Default == tooltypes.Required })
}

// RawParameter returns the parameter that gets a raw body: the only one that takes a file, or the only
// required one of several. It returns "" if there is no such parameter.
func (t *Tool) RawParameter() string {
	found := t.FileParameters()
	if len(found) > 1 {
		found = slices.DeleteFunc(found, func(f tooltypes.Field) bool { return f.Default != tooltypes.Required })
	}
	if len(found) != 1 {
		return ""
	}
	return found[0].Key
}

// typeOf returns the type of an argument, and whether a parameter has that name.
func (t *Tool) typeOf(name string) (_ *tooltypes.Type, isDeclared bool) {
	args := t.Signature.Args
	for _, f := range args.Fields {
		if f.Key == name || (f.Name != "" && f.Name == name) {
			return f.Type, true
		}
	}
	if args.Rest != nil {
		return args.Rest, false
	}
	return anyType(), false
}

// TakesFile reports whether an uploaded file is a value of the type.
func TakesFile(t *tooltypes.Type) bool { return has(t, kindFile, kindBytes, tooltypes.Image) }

// takesFiles reports whether a type takes a file, or a list of files.
func takesFiles(t *tooltypes.Type) bool {
	list := optionOf(t, tooltypes.List)
	return TakesFile(t) || (list != nil && TakesFile(list.Of[0]))
}

func has(t *tooltypes.Type, kinds ...string) bool { return optionOf(t, kinds...) != nil }

// optionOf returns the type, or the first option of a union, if it has one of the kinds. Else it returns nil.
func optionOf(t *tooltypes.Type, kinds ...string) *tooltypes.Type {
	options, _ := t.Options()
	for _, option := range options {
		if slices.Contains(kinds, kindOf(option)) {
			return option
		}
	}
	return nil
}

func kindOf(t *tooltypes.Type) string {
	if len(t.Fields) == 2 && t.Fields[0].Key == "$file" {
		return kindFile
	}
	return t.Kind
}
