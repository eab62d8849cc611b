package sdk

import (
	"context"
	"slices"
	"strings"
)

// checkGRPCIO names a free-threaded Python as the cause before grpcio is compiled for it, and returns the hint
// for a failure of that build. For any other Python it returns nothing. install is the installer's command
// without its packages.
func (t tools) checkGRPCIO(ctx context.Context, path string, before state, install []string) string {
	hasGRPCIO := slices.ContainsFunc(before.Pins, func(pin string) bool { return strings.HasPrefix(pin, "grpcio==") })
	if !before.FreeThreaded || hasGRPCIO {
		return ""
	}
	look := slices.Concat(install[1:], []string{"--dry-run", "--no-deps", "--only-binary", "grpcio", "grpcio"})
	if _, err := t.run(ctx, install[0], look...); err == nil || ctx.Err() != nil {
		return ""
	}
	cause := path + " is a free-threaded Python, and no wheel of grpcio was found for it"
	const cure = "make the environment anew from a Python with the GIL, such as python3.14 in place of python3.14t"
	t.progress("warning: " + cause + ". Compiling grpcio takes long; to avoid that, " + cure)
	return cause + ": " + cure
}
