package snakepit

import (
	"encoding/json"

	"github.com/snakepit-go/snakepit/proto/values"
)

// NewChunk makes a chunk of an encoded value. It's for implementations of [Caller].
func NewChunk(raw []byte) Chunk { return Chunk{raw: raw} }

// WithRules gives a chunk that decodes by the rules of [CallOptions]. It's for implementations of [Caller].
func (c Chunk) WithRules(rules values.Rules) Chunk { return Chunk{raw: c.raw, rules: rules} }

// Decode decodes the chunk into out, a pointer.
func (c Chunk) Decode(out any) error { return DecodeResultBy(c.rules, c.raw, out) }

// JSON is the chunk as JSON; proto/VALUES.md says how each type looks there.
func (c Chunk) JSON() (json.RawMessage, error) { return values.ToJSON(c.raw) }

// Raw returns the chunk in msgpack. The caller must not change it.
func (c Chunk) Raw() []byte { return c.raw }
