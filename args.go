package snakepit

import (
	"errors"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// DecodeArgs decodes the arguments of a tool that is written in Go. It fails with
// invalid_arguments and the path of the value that is wrong, also for an argument that
// out has no field for.
func DecodeArgs(args []byte, out any) error {
	if err := values.DecodeStrict(args, out); err != nil {
		return invalidArguments(err)
	}
	return nil
}

// DecodeResult decodes a result into out, a pointer; nil discards the result. It's for
// implementations of [Caller]. It fails with invalid_result and the path of the value
// that doesn't fit.
func DecodeResult(result []byte, out any) error { return DecodeResultBy(values.Rules{}, result, out) }

// DecodeOwnedResult is like DecodeResult, for bytes that nothing else refers to. out may keep these
// bytes instead of a copy.
func DecodeOwnedResult(result []byte, out any) error {
	return DecodeResultBy(values.Rules{Owned: true}, result, out)
}

func decodeResult(decode func([]byte, any) error, result []byte, out any) error {
	if out == nil {
		return nil
	}
	if bad, ok := errors.AsType[*values.Error](decode(result, out)); ok {
		e := errdefs.New(errdefs.InvalidResult, "%s", bad.Error())
		e.Path, e.Hint = bad.Path, "the call itself succeeded"
		return e
	}
	return nil
}

// encodeResult encodes the result of a tool that is written in Go.
func encodeResult(out any) ([]byte, error) {
	result, err := values.Encode(out)
	if err == nil {
		return result, nil
	}
	e := errdefs.New(errdefs.InvalidResult, "%v", err)
	var bad *values.Error
	if errors.As(err, &bad) {
		e.Path = bad.Path
	}
	return nil, e
}

// invalidArguments keeps the path of the value that is wrong.
func invalidArguments(err error) error {
	var bad *values.Error
	if errors.As(err, &bad) {
		return &errdefs.Error{Reason: errdefs.InvalidArguments, Message: bad.Error(), Path: bad.Path}
	}
	return errdefs.New(errdefs.InvalidArguments, "%v", err)
}
