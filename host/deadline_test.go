package host_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func shortCallTimeout(c *host.Config, _ *drivertest.Launcher) { c.CallTimeout = 200 * time.Millisecond }

// wantOwnDeadline runs an operation that must wait for a call of the session s: first without a deadline, then with a late one.
// It returns the error of the first attempt.
func (r *rig) wantOwnDeadline(operation func(context.Context) error) error {
	r.Helper()
	patient, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	running := r.start(patient, driver.Request{Tool: "work", Session: "s"})
	first := operation(r.Context())
	r.wantReason(first, errdefs.Deadline)
	if err := operation(patient); err != nil {
		r.Error(err)
	}
	if err := <-running; err != nil {
		r.Error(err)
	}
	return first
}

func TestOwnDeadlineOfACopyOrACloseHoldsInPlaceOfCallTimeout(t *testing.T) {
	inBubble(t, shortCallTimeout, func(r *rig) {
		r.ready()
		for _, operation := range []func(context.Context) error{
			func(ctx context.Context) error { return r.CopySession(ctx, "s", "t") },
			func(ctx context.Context) error { return r.CloseSession(ctx, "s") },
		} {
			if err := r.wantOwnDeadline(operation); !strings.Contains(err.Error(), "call_timeout") {
				r.Errorf("without a deadline: %v", err)
			}
		}
	})
}

func TestOwnDeadlineOfACloseHoldsOnTheSessionsNode(t *testing.T) {
	bubbleOfOwners(t, 2, func(_ string, c *host.Config, l *drivertest.Launcher) { shortCallTimeout(c, l) }, func(n *owners) {
		n.opened("s", "n1")
		_ = n.rigs["n1"].wantOwnDeadline(func(ctx context.Context) error { return n.rigs["n2"].CloseSession(ctx, "s") })
	})
}
