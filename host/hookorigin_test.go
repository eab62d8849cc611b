package host_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestFailedOpenHookIsNamedByAFieldAndByTheWordsThatOldClientsRead(t *testing.T) {
	d := &diary{}
	inBubble(t, d.hooked("open"), func(r *rig) {
		d.failing("open", errdefs.New(errdefs.PythonException, "ValueError: no"))
		e := r.fails(driver.Request{Tool: "noted", Session: "s"}, errdefs.PythonException)
		if e.Origin != errdefs.OriginHook || e.Hint != "the tool hasn't run" {
			r.Errorf("origin %q, hint %q", e.Origin, e.Hint)
		}
	})
}
