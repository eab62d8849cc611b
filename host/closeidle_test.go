package host_test

import (
	"context"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestOwnerClosesASessionOnlyIfItIsStillIdle(t *testing.T) {
	t.Parallel()
	for _, asked := range []string{"n1", "n2"} {
		t.Run(asked, func(t *testing.T) {
			bubbleOf(t, 2, nil, func(n *nodes) {
				owner := n.rigs["n1"]
				wantClosed := func(want bool, when string) {
					if got, err := n.rigs[asked].CloseIdleSession(n.Context(), "s", time.Minute); got != want || err != nil {
						n.Errorf("asked at %s %s: closed %t, error %v", asked, when, got, err)
					}
				}
				n.opened("s", "n1")
				time.Sleep(2 * time.Minute)
				during, cancel := context.WithCancel(n.Context())
				runs := owner.start(during, driver.Request{Tool: "busy", Session: "s", MustExist: true})
				wantClosed(false, "during a call")
				cancel()
				owner.wantReason(<-runs, errdefs.Cancelled)
				time.Sleep(50 * time.Second)
				wantClosed(false, "after a call")
				time.Sleep(20 * time.Second)
				wantClosed(true, "a minute after the call, which a refusal doesn't renew")
				wantClosed(false, "after the end")
				owner.fails(driver.Request{Tool: "echo", Session: "s", MustExist: true}, errdefs.SessionNotFound)
			})
		})
	}
}
