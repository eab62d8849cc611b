package cli

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxShownValue is how many characters of a value a terminal gets.
const maxShownValue = 200

func (p *program) sessionsShowCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "show SESSION",
		Short: "Show a session and its state",
		Long: `Show one session: its node, its worker, when it was last used, when it expires, its calls, and its
state, which tools see as ctx.session.state. You can ask any node. Long values are cut, but -o json
has them in full. If you connect with a certificate, it must be an operator's.

For a session that uses ctx.session.memory, it also shows whether the memory is asleep, the size and
the age of its checkpoint, the nodes that have that, lost calls, and how many keys can't be pickled.`,
		Example: `  snakepit sessions show user-1
  snakepit sessions show user-1 -o json | jq '.state[] | {key, value}'`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: p.completeSession,
	}, func(ctx context.Context, args []string) error {
		return p.readRegistry(ctx, func(ctx context.Context, e backend.Host) error { return p.showSession(ctx, e, args[0]) })
	})
}

func (p *program) showSession(ctx context.Context, e backend.Host, id string) error {
	s, err := e.Session(ctx, id)
	switch {
	case errdefs.ReasonOf(err) == errdefs.SessionNotFound:
		return notAmongSessions(ctx, e, id, err)
	case err != nil:
		return err
	}
	s.SessionStatus = p.byNodeName(ctx, e, []backend.SessionStatus{s.SessionStatus})[0]
	if p.json() {
		return output.JSON(p.stdout, s)
	}
	return printSession(p.stdout, s, time.Now())
}

// completeSession completes one session, and nothing after it.
func (p *program) completeSession(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return p.completeSessions(cmd, args, word)
}

// notAmongSessions names the session that may have been meant.
func notAmongSessions(ctx context.Context, e backend.Host, id string, err error) error {
	open, listErr := e.Sessions(ctx, "")
	if listErr != nil {
		return err
	}
	return noSuchSession(id, open)
}

func printSession(w io.Writer, s backend.SessionDetails, now time.Time) error {
	used, calls := "", ""
	if u := s.Use; u != nil {
		used = output.Ago(u.UsedAt, now)
		calls = fmt.Sprintf("%d running, %d waiting", u.Running, u.Waiting)
	}
	rows := [][]string{
		{"session", s.ID},
		{"pool", s.Pool},
		{"node", s.Node},
		{"worker", s.Worker},
		{"epoch", strconv.FormatUint(s.Epoch, 10)},
		{"affinity", s.Affinity},
		{"availability", s.Availability},
		{"opened", output.Ago(s.OpenedAt, now)},
		{"used", used},
		{"expires", expiryText(s, now)},
		{"calls", calls},
		{"state", output.Count(len(s.State), "key", "s") + ", " + output.Count(s.StateBytes, "byte", "s")},
	}
	rows = append(rows, memoryRows(s.Memory, now)...)
	if trouble := troubleText(s.SessionStatus); trouble != "" {
		rows = append(rows, []string{"trouble", trouble})
	}
	if err := output.Table(w, rows); err != nil {
		return err
	}
	if len(s.State) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	rows = [][]string{{"KEY", "BYTES", "VALUE"}}
	for _, v := range s.State {
		var text strings.Builder
		if err := output.JSONLine(&text, v.Value); err != nil {
			return err
		}
		rows = append(rows, []string{output.Clip(v.Key), strconv.Itoa(v.Bytes), output.ClipTo(strings.TrimSpace(text.String()), maxShownValue)})
	}
	return output.Table(w, rows)
}

// expiryText is empty where the session's node doesn't answer.
func expiryText(s backend.SessionDetails, now time.Time) string {
	if s.Use == nil && s.TTL > 0 {
		return ""
	}
	s.Away = false
	return expiresText(s.SessionStatus, now)
}
