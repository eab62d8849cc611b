package callids

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// returningHolder is away until back, and has released its claim then.
type returningHolder struct {
	replicated.ClaimRegistry
	driver.Peers

	claim replicated.Claim
	back  time.Time
}

func (h returningHolder) Self() replicated.Holder { return replicated.Holder{Node: "asker"} }

func (h returningHolder) Read(context.Context, replicated.ClaimKey) (replicated.Claim, error) {
	if time.Now().Before(h.back) {
		return h.claim, nil
	}
	return replicated.Claim{}, nil
}

func (h returningHolder) Open(context.Context, string, driver.Forwarded) (driver.Running, driver.Place, error) {
	if time.Now().Before(h.back) {
		return nil, driver.Place{}, errdefs.New(errdefs.HostUnreachable, "away")
	}
	return nil, driver.Place{}, errdefs.New(errdefs.CallNotFound, "none")
}

func TestRepeatThatHasWaitedBeyondAResultsLifeDoesNotRun(t *testing.T) {
	t.Parallel()
	for away, isFree := range map[time.Duration]bool{time.Second: true, 8 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			h := returningHolder{back: time.Now().Add(away)}
			h.claim = replicated.Claim{Holder: replicated.Holder{Node: "holder"}, Ticket: uint64(max(time.Now().UnixNano(), 0)), Left: time.Minute}
			nodes := &Locator{Peers: h, Members: func() []string { return []string{"holder"} }}
			sessions := sessions.New(sessions.Engine{}, registry.NewLocal(1), nil, 1, 0, hclog.NewNullLogger())
			table := New(Config{ResultTTL: 3 * time.Second, ResumeWait: time.Minute, Claims: h, Nodes: nodes}, Engine{}, sessions)
			l := lookup{Table: table, Caller: Caller{Whole: t.Context(), Deadline: time.Now().Add(time.Hour)}}
			_, err := l.follow(t.Context(), h.claim)
			if errors.Is(err, errClaimChanged) != isFree || (errdefs.ReasonOf(err) == errdefs.OutcomeUnknown) == isFree {
				t.Errorf("after %s: %v", away, err)
			}
		})
	}
}
