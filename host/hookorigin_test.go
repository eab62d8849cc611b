package host_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestFailedOpenHookIsTheOriginAndKeepsThatOfItsError(t *testing.T) {
	d := &diary{}
	inBubble(t, d.hooked("open"), func(r *rig) {
		d.failing("open", &errdefs.Error{Reason: errdefs.Internal, Message: "no", Origin: errdefs.OriginHostTool})
		e := r.fails(driver.Request{Tool: "noted", Session: "s"}, errdefs.Internal)
		if e.Origin != errdefs.OriginHook || e.InnerOrigin != errdefs.OriginHostTool || e.Hint != "the tool hasn't run" {
			r.Errorf("origin %q, inner origin %q, hint %q", e.Origin, e.InnerOrigin, e.Hint)
		}
	})
}
