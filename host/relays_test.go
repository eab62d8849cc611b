package host_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestCallOfARelayIsInNoListFigureOrTrace(t *testing.T) {
	const relay = toolhints.RelayPrefix + "http.A"
	var seen []string
	tracer := tracing.NewTracer(1)
	observe := func(c *host.Config, _ *drivertest.Launcher) {
		c.Tracer = tracer
		c.OnCall = func(where errdefs.Where, _ time.Duration, _ error) { seen = append(seen, "call "+where.Tool) }
		c.Record = func(call calllog.Call) { seen = append(seen, "failure "+call.Where.Tool) }
	}
	inBubble(t, observe, func(r *rig) {
		const exposed = true
		for _, name := range []string{relay, "own"} {
			r.offer(name, exposed, func(context.Context, []byte) ([]byte, error) {
				return nil, errdefs.New(errdefs.Cancelled, "another node has answered")
			})
			r.fails(driver.Request{Tool: name}, errdefs.Cancelled)
		}
		for _, span := range tracer.Take() {
			seen = append(seen, "span "+span.Name)
		}
		if want := []string{"call own", "failure own", "span own"}; !slices.Equal(seen, want) {
			r.Errorf("got %q, want %q", seen, want)
		}
		if got := r.Status().Refused[errdefs.Cancelled]; got != 1 {
			r.Errorf("%d calls count as cancelled, want 1", got)
		}
	})
}
