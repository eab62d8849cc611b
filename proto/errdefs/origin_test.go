package errdefs_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestOriginSurvivesAStatusWhoseTextsAreCut(t *testing.T) {
	t.Parallel()
	sent := &errdefs.Error{Reason: errdefs.ToolError, Hint: strings.Repeat("x", 1<<16), Origin: errdefs.OriginHook}
	if got := errdefs.Of(errdefs.FromStatus(errdefs.ToStatus(sent))).Origin; got != sent.Origin {
		t.Errorf("the origin is %q", got)
	}
}
