package adaptercode

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// TrialSpec returns the spec of a worker on trial, which has an id of its own.
func TrialSpec(spec driver.Spec) driver.Spec {
	spec.Worker = driver.WorkerID(spec.Pool + "-trial-" + strings.ToLower(rand.Text()[:8]))
	spec.Trial = true
	return spec
}

// WithoutDevices returns the spec of a worker that takes no GPUs of its pool, and sees none.
func WithoutDevices(spec driver.Spec) driver.Spec {
	if spec.Settings.GPUs == 0 {
		return spec
	}
	spec.Settings.GPUs = 0
	spec.Command.Env = slices.Clone(spec.Command.Env)
	for _, name := range []string{"CUDA_VISIBLE_DEVICES=", "ROCR_VISIBLE_DEVICES=", "HIP_VISIBLE_DEVICES="} {
		isFormer := func(variable string) bool { return strings.HasPrefix(variable, name) }
		spec.Command.Env = append(slices.DeleteFunc(spec.Command.Env, isFormer), name+"-1")
	}
	return spec
}

// Try starts a worker without devices, and stops it. It returns why the worker couldn't start.
func Try(ctx context.Context, launcher driver.Launcher, spec driver.Spec, serve driver.ToolServer) error {
	w, err := launcher.Launch(ctx, WithoutDevices(TrialSpec(spec)), serve)
	if err != nil {
		return err
	}
	return w.Stop(context.WithoutCancel(ctx)) // Stop ends with SIGKILL.
}

// IsBroken reports whether a start has failed for a syntax error, a missing module or class, or a wrongly
// defined adapter.
func IsBroken(err error) bool {
	e, ok := errors.AsType[*errdefs.Error](err)
	switch {
	case ok && e.Exception != nil:
		return lacksName(e.Exception) || isOfCode(e.Exception.Type) || slices.ContainsFunc(e.Exception.Bases, isOfCode)
	case ok && e.Exit != nil && len(e.Exit.Stderr) > 0:
		return lacksSDK(e.Exit.Stderr[len(e.Exit.Stderr)-1])
	}
	return false
}

func isOfCode(exception string) bool {
	isOfSDK := strings.HasPrefix(exception, "snakepit.") && strings.HasSuffix(exception, ".DefinitionError")
	return isOfSDK || exception == "SyntaxError" || exception == "ModuleNotFoundError"
}

// lacksName reports whether `from module import name` has failed, which has no class of its own. Libraries also
// raise ImportError when they find no GPU.
func lacksName(e *errdefs.Exception) bool {
	isOfPython := strings.HasPrefix(e.Message, "cannot import name ") || strings.HasPrefix(e.Message, "attempted relative import ")
	return e.Type == "ImportError" && isOfPython
}

// lacksSDK reads the last line of a Python that has ended before the SDK could report an exception.
func lacksSDK(line string) bool {
	return strings.HasPrefix(line, "ModuleNotFoundError: ") || strings.HasPrefix(line, "snakepit: the Python SDK isn't installed")
}

// ShortageError is the cause of a start that has failed because other workers have the GPUs.
type ShortageError struct {
	Blockers []driver.WorkerID // the end of any one of these workers would make room
}

func (ShortageError) Error() string { return "too few GPUs are free" }
