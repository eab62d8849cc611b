package adaptercode_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestOnlyWhatNoOtherWorkerCanCauseIsBroken(t *testing.T) {
	t.Parallel()
	raised := func(kind, message string, bases ...string) *errdefs.Error {
		return &errdefs.Error{Reason: errdefs.StartFailed, Exception: &errdefs.Exception{Type: kind, Message: message, Bases: bases}}
	}
	ended := func(line string) *errdefs.Error {
		return &errdefs.Error{Reason: errdefs.StartFailed, Exit: &errdefs.Exit{Code: 1, Stderr: []string{line}}}
	}
	for err, want := range map[*errdefs.Error]bool{
		raised("IndentationError", "unexpected indent", "SyntaxError"):          true,
		raised("ModuleNotFoundError", "No module named 'torch'", "ImportError"): true,
		raised("ImportError", "cannot import name 'Cart' from 'shop'"):          true,
		raised("ImportError", "attempted relative import with no known parent"): true,
		raised("ImportError", "8-bit quantization needs a GPU"):                 false,
		raised("OSError", "Address already in use"):                             false,
		ended("ModuleNotFoundError: No module named 'grpc'"):                    true,
		ended("no CUDA-capable device is detected"):                             false,
	} {
		if got := adaptercode.IsBroken(err); got != want {
			t.Errorf("%+v %+v: broken is %t", err.Exception, err.Exit, got)
		}
	}
}
