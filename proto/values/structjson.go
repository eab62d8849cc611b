package values

import (
	"reflect"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// MarshalStruct returns the JSON that a struct has on a host's HTTP port. It follows the tags named snakepit, which
// encoding/json doesn't know, and writes a time.Duration as seconds. It's for the MarshalJSON methods that
// `snakepit gen go` writes. A union without a value is null.
func MarshalStruct(v any) ([]byte, error) {
	if value := reflect.ValueOf(v); planOf(value.Type()).union && value.IsZero() {
		return []byte("null"), nil
	}
	data, err := Encode(v)
	if err != nil {
		return nil, err
	}
	return ToJSON(data)
}

// UnmarshalStruct reads what [MarshalStruct] writes into out, a pointer to a struct of a tool's result. As in
// encoding/json, unknown and missing fields are no error, and neither is null.
func UnmarshalStruct(text []byte, out any) error {
	var r jsonReader
	r.document(text, out)
	if len(r.faults.List) == 0 {
		return nil
	}
	return r.firstFault()
}

// UnmarshalInput reads JSON into out, a pointer to a generated struct that a tool takes. As the tool's HTTP route does, it refuses a
// missing required field, null for a required value that is neither optional nor a container, a key in another case, and
// an unknown key where the tool doesn't ignore it.
//
// Errors: invalid_arguments, with the paths for [errdefs.FaultsOf]. The error wraps the *[Error] of the first fault.
func UnmarshalInput(text []byte, out any) error {
	r := jsonReader{isInput: true}
	r.document(text, out)
	if len(r.faults.List) == 0 {
		return nil
	}
	first := r.firstFault()
	e := errdefs.New(errdefs.InvalidArguments, "%v", first).Because(first)
	e.Path, e.Faults = first.Path, &r.faults
	if r.hasUnknown {
		e.Hint = "leave the unknown key out; if the tool takes or ignores it, run `snakepit gen go` again"
	}
	return e
}
