package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// idleClosesAtOnce is how many sessions `sessions close --idle` works on at the same time.
const idleClosesAtOnce = 32

// idleSessions has the flags of `sessions close --idle`.
type idleSessions struct {
	idle, timeout time.Duration
	pool          string
	isDryRun      bool

	companions map[string][]string // the sessions that end together with a session; see toolhints.CompanionOf
}

// errUseUnknown says that no node has told when a session was used.
var errUseUnknown = errors.New("the session's use isn't known")

// closeIdleSessions ends the sessions that have had no call for a time. It stops at the first error.
func (p *program) closeIdleSessions(ctx context.Context, e backend.Host, which idleSessions) error {
	open, err := e.Sessions(ctx, "")
	if err != nil {
		return err
	}
	which.companions = companionsOf(open)
	open = slices.DeleteFunc(open, func(s backend.SessionStatus) bool { return which.pool != "" && s.Pool != which.pool })
	if which.pool != "" && len(open) == 0 {
		if err := checkPool(ctx, e, which.pool); err != nil {
			return err
		}
	}
	open = slices.DeleteFunc(open, func(s backend.SessionStatus) bool { return time.Since(s.OpenedAt) < which.idle })
	outcomes := make([]closedSession, len(open))
	var unknown atomic.Int64
	group, working := errgroup.WithContext(ctx)
	group.SetLimit(idleClosesAtOnce)
	for i := 0; i < len(open) && working.Err() == nil; i++ {
		group.Go(func() error {
			state, err := which.close(ctx, e, open[i].ID)
			outcomes[i] = closedSession{Session: open[i].ID, State: state}
			if errors.Is(err, errUseUnknown) {
				unknown.Add(1)
			} else if !isEnded(err) {
				return err
			}
			return nil
		})
	}
	err = asCancelled(ctx, cmp.Or(group.Wait(), ctx.Err()))
	if n := unknown.Load(); n > 0 {
		_, _ = fmt.Fprintf(p.stderr, "warning: %d of the sessions stay open, since their nodes don't answer\n", n)
	}
	return cmp.Or(err, p.printClosed(slices.DeleteFunc(outcomes, func(s closedSession) bool { return s.State == "" })))
}

// close ends one session if it's idle, and returns its closedSession.State, or "" if it stays. It asks about the session
// only now, since the list may be minutes old. A call that arrives even later keeps the session too, since its owner decides.
func (w idleSessions) close(ctx context.Context, reader backend.Host, id string) (state string, _ error) {
	ctx, cancel := withSessionTimeout(ctx, w.timeout)
	defer cancel()
	if isIdle, err := w.isIdle(ctx, reader, id); !isIdle {
		return "", err
	}
	for _, companion := range w.companions[id] {
		if isIdle, err := w.isIdle(ctx, reader, companion); !isIdle && !isEnded(err) {
			return "", err
		}
	}
	if w.isDryRun {
		return "idle", nil
	}
	ctx = metadata.AppendToOutgoingContext(ctx, "snakepit-command", "sessions close")
	if hasEnded, err := reader.CloseIdleSession(ctx, id, w.idle); !hasEnded {
		return "", err
	}
	for _, companion := range w.companions[id] {
		if _, err := reader.CloseIdleSession(ctx, companion, w.idle); err != nil {
			return "closed", err
		}
	}
	return "closed", nil
}

func isEnded(err error) bool {
	reason := errdefs.ReasonOf(err)
	return reason == errdefs.SessionNotFound || reason == errdefs.SessionExpired
}

func (w idleSessions) isIdle(ctx context.Context, reader backend.Host, id string) (bool, error) {
	s, err := reader.Session(ctx, id)
	switch {
	case err != nil:
		return false, err
	case s.Use == nil:
		return false, errUseUnknown
	}
	return s.Use.Running+s.Use.Waiting == 0 && time.Since(s.Use.UsedAt) >= w.idle, nil
}

func companionsOf(all []backend.SessionStatus) map[string][]string {
	companions := map[string][]string{}
	for _, s := range all {
		if name, isCompanion := strings.CutSuffix(s.ID, toolhints.CompanionOf("", s.Pool)); isCompanion {
			companions[name] = append(companions[name], s.ID)
		}
	}
	return companions
}
