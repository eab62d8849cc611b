//go:build linux

package plugin

import (
	"context"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestRunOutlastsALaunchThatIsUnderWayAndRefusesLaterOnes(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, countingCommand(t))
	l, records, err := h.launcher(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer records.Close()
	running, end := context.WithCancel(t.Context())
	launching, giveUp := context.WithCancel(t.Context())
	defer end()
	defer giveUp()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = l.Run(running) // it ends only with its context
	}()
	l.step = func(string) {
		giveUp()
		end()
		select {
		case <-ended:
			t.Error("Run has returned during a Launch")
		case <-time.After(200 * time.Millisecond):
		}
	}
	if _, err := l.Launch(launching, h.spec("default-1"), toolless{}); err == nil {
		t.Error("a worker has started after the end")
	}
	<-ended
	if _, err := l.Launch(t.Context(), h.spec("default-2"), toolless{}); errdefs.ReasonOf(err) != errdefs.StartFailed {
		t.Errorf("a later Launch: %v, want start_failed", err)
	}
	h.wantFolders(t, 0)
}
