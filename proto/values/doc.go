// Package values turns Go values into msgpack and back, with the extension types
// that keep Python's types: proto/VALUES.md is the table, testdata/values.txt its
// golden file, read by the tests of both languages.
//
// [Encode] and [Decode] are the pair for Go programs, [ToJSON] and [FromJSON] the
// pair for people and for application/json.
//
// This package is for programs that use Snakepit.
//
// # Struct tags
//
// A struct's field is named by its json tag, else by its msgpack tag, else by its own name. A map in which two
// keys would arrive as the same key is refused.
//
// # Numbers that JSON writes as text
//
// A number or a bool whose field has the tag json:",string" reaches Python as text if the parameter's hint
// takes text, or if no hint names the value's type. Otherwise it arrives as the number or the bool. There are
// four special cases:
//
//   - A field of a named type, such as time.Duration or json.Number, always arrives as a number.
//   - A function of an adapter module:NAME gets the number only if the parameter itself is a number.
//   - A pydantic validator that runs before the type check gets the text. If the type check then refuses the
//     text, the check is repeated with the number.
//   - A number type whose MarshalJSON returns text is treated like ",string" if the text spells that same
//     number. So 150 cents that marshal as "1.50" don't fit an int.
//
// # Speed
//
// Reflection makes a plan once for each type (plan.go), and values are then written and read by it, straight to and
// from bytes. ToJSON and FromJSON convert in one pass.
//
// # Concurrency
//
// Functions are safe for concurrent use. Between calls they keep only plans, time zones
// and spare buffers.
//
// # Errors
//
// Every error is or wraps an *[Error] with the path to the value that is wrong. Data is
// never trusted: a declared length allocates nothing that the data doesn't hold,
// and nesting ends at [MaxDepth].
package values
