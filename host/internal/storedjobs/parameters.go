package storedjobs

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/snakepit-go/snakepit/host/nearest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// parameters are the names that a tool takes. The zero value takes any.
type parameters struct {
	keys     map[string]string // the schema's name for each name that a caller may use
	required []string
	isClosed bool
}

// parametersOf reads an input schema. One that doesn't speak of further properties only describes its tool, and binds nobody.
func parametersOf(inputSchema string) parameters {
	var schema struct {
		Properties map[string]json.RawMessage `json:"properties"`
		Required   []string                   `json:"required"`
		Further    any                        `json:"additionalProperties"`
		Hints      struct {
			Synonyms map[string]string `json:"synonyms"`
		} `json:"x-snakepit"`
	}
	if json.Unmarshal([]byte(inputSchema), &schema) != nil || schema.Further == nil {
		return parameters{}
	}
	p := parameters{keys: map[string]string{}, required: schema.Required, isClosed: schema.Further == false}
	maps.Copy(p.keys, schema.Hints.Synonyms)
	for name := range schema.Properties {
		p.keys[name] = name
	}
	return p
}

// check refuses arguments that have an unknown name, or lack a required one.
func (p parameters) check(given []string) error {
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

// takesAllOf reports whether each call that fits other parameters fits these too.
func (p parameters) takesAllOf(other parameters) bool {
	for name, key := range other.keys {
		if p.keys[name] != key && (p.isClosed || slices.Contains(p.required, key)) {
			return false
		}
	}
	needsMore := slices.ContainsFunc(p.required, func(key string) bool { return !slices.Contains(other.required, key) })
	return !needsMore && (other.isClosed || !p.isClosed)
}
