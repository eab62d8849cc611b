package plugin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestAnEnvironmentThatIsTooLargeIsNamed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, c := range map[string]struct{ count, size int }{
		"one variable":                   {1, 200 << 10},
		"more than the system takes":     {30, 100 << 10},
		"more than a message can convey": {60, 100 << 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := spec(t, echo)
			for i := range c.count {
				s.Command.Env = append(s.Command.Env, fmt.Sprintf("BIG%d=%s", i, strings.Repeat("s3cret", c.size/6)))
			}
			_, err := launcher(t).Launch(t.Context(), s, noTools{})
			if errdefs.ReasonOf(err) != errdefs.StartFailed || !strings.Contains(err.Error(), "too large for a process") || !strings.Contains(err.Error(), "are BIG") ||
				!strings.Contains(errdefs.Of(err).Hint, "inherit_env") || strings.Contains(err.Error(), "s3cret") {
				t.Errorf("Launch = %.500v", err)
			}
		})
	}
}
