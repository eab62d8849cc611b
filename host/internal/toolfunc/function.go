package toolfunc

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
)

// Function is a Go function that is offered as a host tool.
type Function struct {
	Tool string // its name, for errors and the log
	Func func(ctx context.Context, args []byte) ([]byte, error)
	// Log gets the errors whose text callers don't get: the method Error of a logger.
	Log func(message string, fields ...any)
}

// Run calls the function and blocks until it has ended. The function runs in a goroutine of
// its own, since runtime.Goexit would end the caller's.
func (f Function) Run(ctx context.Context, args []byte) (result []byte, err error) {
	var running sync.WaitGroup
	running.Go(func() {
		f.RunHere(ctx, args, func(r []byte, e error) { result, err = r, e })
	})
	running.Wait()
	return result, err
}

// RunHere calls the function in this goroutine, and then done with its outcome, exactly
// once. If the function calls runtime.Goexit, RunHere doesn't return.
func (f Function) RunHere(ctx context.Context, args []byte, done func(result []byte, err error)) {
	var result []byte
	var err error
	returned := false
	defer func() {
		if r := recover(); r != nil {
			err = f.abort("panicked", fmt.Sprint(r))
		} else if !returned {
			err = f.abort("ended its goroutine", "runtime.Goexit was called, as t.FailNow of a test does")
		}
		done(result, err)
	}()
	result, err = f.Func(ctx, args)
	if err != nil {
		result, err = nil, f.visible(ctx, err)
	}
	returned = true
}

// abort is the error of a function that didn't return. It must be called by the deferred
// function, where the stack still shows what the function did.
func (f Function) abort(what, why string) error {
	return f.conceal(concealed{what: what, text: why, stack: string(debug.Stack())})
}
