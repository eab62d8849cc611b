package gengo

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// reservedMethods are the client's own method, and those of which go vet expects another signature.
const reservedMethods = "CheckTools GobDecode GobEncode MarshalJSON MarshalXML ReadByte ReadRune " +
	"UnmarshalJSON UnmarshalXML UnreadByte UnreadRune WriteByte"

// A method calls one tool.
type method struct {
	tool  snakepit.Tool
	types *tooltypes.Signature
	bare  string // the types as CheckTools needs them
	name  string
	pool  string // what its calls name; empty: the host finds the pool

	args, input, result string // Go types; args and input are empty if the tool takes none
}

// methodsOf makes one method for the tools of one name. If their pools give them different types, each
// pool gets a method.
func methodsOf(tools []snakepit.Tool, namePool bool) (methods []*method, err error) {
	all := make([]*method, len(tools))
	texts := make([]string, len(tools))
	for i, t := range tools {
		texts[i] = t.Name
		all[i], err = newMethod(t)
		if err != nil {
			return nil, fmt.Errorf("tool %s: %w", t.Name, err)
		}
	}
	slices.SortFunc(all, func(a, b *method) int {
		return cmp.Or(cmp.Compare(a.tool.Name, b.tool.Name), cmp.Compare(a.tool.Pool, b.tool.Pool))
	})
	names, stable := scope{}, stableNames(texts, exported)
	for i, m := range all {
		name := stable[m.tool.Name]
		switch {
		case slices.ContainsFunc(all, m.clashes):
			name, m.pool = exported(m.tool.Pool+" "+m.tool.Name), m.tool.Pool
		case namePool:
			m.pool = m.tool.Pool
		case i > 0 && all[i-1].tool.Name == m.tool.Name:
			continue
		}
		if slices.Contains(strings.Fields(reservedMethods), name) {
			name += "Tool"
		}
		m.name = names.claim(name)
		methods = append(methods, m)
	}
	return methods, nil
}

func newMethod(t snakepit.Tool) (*method, error) {
	source := tooltypes.Source{Types: t.Types, InputSchema: t.InputSchema, OutputSchema: t.OutputSchema, TakesChunks: t.InputStream != ""}
	types, err := tooltypes.Read(source)
	if err != nil {
		return nil, err
	}
	markClosed(types, t.InputSchema)
	bare, err := tooltypes.Bare(source)
	return &method{tool: t, types: types, bare: bare}, err
}

func (m *method) clashes(other *method) bool {
	return m.tool.Name == other.tool.Name && (m.bare != other.bare || m.tool.Stream != other.tool.Stream)
}

// callParts gives the source of a method's parameters before the options, and of what it passes on.
func (m *method) callParts() (parameters, args, options string) {
	parameters, args, options = "ctx context.Context", "nil", "opts"
	if m.args != "" {
		parameters += ", args " + m.args
		args = "args"
	}
	if m.input != "" {
		parameters += fmt.Sprintf(", input iter.Seq2[%s, error]", m.input)
		options += ", snakepit.Input(input)"
	}
	if m.pool != "" {
		options += fmt.Sprintf(", snakepit.Pool(%q)", m.pool)
	}
	return parameters, args, options
}

func (m *method) code() string {
	parameters, args, options := m.callParts()
	results := fmt.Sprintf("(%s, error)", m.result)
	call := fmt.Sprintf("snakepit.Call[%s](ctx, c.caller, %q, %s", m.result, m.tool.Name, args)
	if m.tool.Stream {
		results = fmt.Sprintf("iter.Seq2[%s, error]", m.result)
		call = fmt.Sprintf("snakepit.Stream[%s](ctx, c.caller, %q, %s", m.result, m.tool.Name, args)
	} else if m.types.Result.Kind == tooltypes.None {
		results = "error"
		call = fmt.Sprintf("c.caller.Call(ctx, %q, %s, nil", m.tool.Name, args)
	}
	doc := comment(fmt.Sprintf("%s calls the tool %s.\n\n%s", m.name, m.tool.Name, m.tool.Description))
	return fmt.Sprintf("%sfunc (c *Client) %s(%s, opts ...snakepit.CallOption) %s {\nreturn %s, c.options(%s)...)\n}\n\n",
		doc, m.name, parameters, results, call, options)
}

// entry is the tool's line in the table for CheckTools.
func (m *method) entry() string {
	fields := fmt.Sprintf("Name: %q", m.tool.Name)
	if m.pool != "" {
		fields += fmt.Sprintf(", Pool: %q", m.pool)
	}
	if m.tool.Stream {
		fields += ", Stream: true"
	}
	return fmt.Sprintf("{%s, Types: %s},\n", fields, literal(m.bare))
}
