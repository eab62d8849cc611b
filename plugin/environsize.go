package plugin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// explainSize names the largest variables when the system refuses to start a process because of
// its environment. It leaves their values out, since they may be secret. Any other error stays as it is.
func explainSize(err error, env []string) error {
	if !errors.Is(err, syscall.E2BIG) {
		return err
	}
	bytes := 0
	for _, kv := range env {
		bytes += len(kv)
	}
	largest := slices.SortedStableFunc(slices.Values(env), func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	var named []string
	for _, kv := range largest[:min(3, len(largest))] {
		name, _, _ := strings.Cut(kv, "=")
		named = append(named, fmt.Sprintf("%s with %d", clean(name, maxKey), len(kv)))
	}
	e := errdefs.Wrap(errdefs.StartFailed, err, "the worker's environment is too large for a process: %d variables have %d bytes; the largest are %s",
		len(env), bytes, strings.Join(named, ", "))
	e.Hint = "leave variables out with the knobs inherit_env and env; Linux takes 128 KiB for one, and usually 2 MiB for all"
	return e
}
