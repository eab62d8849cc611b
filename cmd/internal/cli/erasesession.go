package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

// eraseSessions takes sessions that are closed already. So it can't refuse a misspelt name, and only says which weren't open.
func (p *program) eraseSessions(ctx context.Context, e backend.Host, ids []string, force bool, timeout time.Duration) error {
	ctx, cancel := withSessionTimeout(ctx, timeout)
	defer cancel()
	open, err := e.Sessions(ctx, "")
	if err != nil {
		return err
	}
	isOpen := map[string]bool{}
	for _, s := range open {
		isOpen[s.ID] = true
	}
	ctx = metadata.AppendToOutgoingContext(ctx, "snakepit-command", "sessions close") // so the host audits it
	var notOpen []string
	for _, id := range ids {
		if !isOpen[id] {
			notOpen = append(notOpen, id)
		} else if force {
			if err := e.TerminateSession(ctx, id); err != nil {
				return asCancelled(ctx, err)
			}
		}
	}
	pending, err := e.EraseSessions(ctx, ids...)
	if err != nil {
		return notClosed(err)
	}
	p.noteNames("note: these sessions weren't open, so check their names", notOpen)
	p.noteNames("warning: these nodes are down, and erase the sessions when they are back", pending)
	erased := make([]closedSession, len(ids))
	for i, id := range ids {
		erased[i] = closedSession{Session: id, State: "erased", PendingNodes: pending}
	}
	return p.printClosed(erased)
}

func (p *program) noteNames(text string, names []string) {
	if len(names) > 0 && !p.json() {
		_, _ = fmt.Fprintf(p.stderr, "%s: %s\n", text, output.Clean(strings.Join(names, ", "))) // a failed write can't be reported
	}
}
