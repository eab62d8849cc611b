package jobargs

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Parameters are the names that a tool takes. The zero value takes any.
type Parameters struct {
	keys     map[string]string // the schema's name for each name that a caller may use
	required []string
	isClosed bool
}

// ParametersOf reads an input schema. One that doesn't speak of further properties only describes its tool, and binds nobody.
func ParametersOf(inputSchema string) Parameters {
	var schema struct {
		Properties map[string]json.RawMessage `json:"properties"`
		Required   []string                   `json:"required"`
		Further    any                        `json:"additionalProperties"`
		Hints      struct {
			Synonyms map[string]string `json:"synonyms"`
		} `json:"x-snakepit"`
	}
	if json.Unmarshal([]byte(inputSchema), &schema) != nil || schema.Further == nil {
		return Parameters{}
	}
	p := Parameters{keys: map[string]string{}, required: schema.Required, isClosed: schema.Further == false}
	maps.Copy(p.keys, schema.Hints.Synonyms)
	for name := range schema.Properties {
		p.keys[name] = name
	}
	return p
}

// Binds reports whether the schema says what its tool takes, and doesn't only describe that.
func (p Parameters) Binds() bool { return p.keys != nil }

// Check refuses encoded arguments that can't be stored, have an unknown name, or lack a required one.
func (p Parameters) Check(args []byte) error {
	given, err := namesOf(args)
	if err != nil {
		return err
	}
	return p.checkNames(given)
}

func (p Parameters) checkNames(given []string) error {
	for _, name := range given {
		if p.isClosed && p.keys[name] == "" {
			e := errdefs.New(errdefs.InvalidArguments, "the tool has no argument %q", names.Cut(name))
			e.Path, e.Hint = "$."+names.Cut(name), nearest.Hint(name, slices.Values(slices.Sorted(maps.Values(p.keys))))
			return e
		}
	}
	for _, key := range p.required {
		if !slices.ContainsFunc(given, func(name string) bool { return cmp.Or(p.keys[name], name) == key }) {
			e := errdefs.New(errdefs.InvalidArguments, "the job lacks the argument %q", key)
			e.Path = "$." + key
			return e
		}
	}
	return nil
}

// TakesAllOf reports whether each call that fits other parameters fits these too.
func (p Parameters) TakesAllOf(other Parameters) bool {
	for name, key := range other.keys {
		if p.keys[name] != key && (p.isClosed || slices.Contains(p.required, key)) {
			return false
		}
	}
	needsMore := slices.ContainsFunc(p.required, func(key string) bool { return !slices.Contains(other.required, key) })
	return !needsMore && (other.isClosed || !p.isClosed)
}
