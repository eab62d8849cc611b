package assembly

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/safetext"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// maxAudit is the size at which audit.log becomes audit.log.1.
const maxAudit = 8 << 20

type auditLine struct {
	At      time.Time      `json:"at"`
	Address string         `json:"address,omitempty"`
	Who     string         `json:"who"`
	Action  string         `json:"action"`
	Outcome errdefs.Reason `json:"outcome"`
	rpc.Target
}

// auditLog records what operators do.
type auditLog struct {
	path   string // empty: the host has no data directory
	logger hclog.Logger
	mu     sync.Mutex // held while the file is written
}

// record writes what an operator has done to the log, and to the data directory.
func (a *auditLog) record(ctx context.Context, action string, t rpc.Target, err error) {
	line := auditLine{time.Now().UTC(), arrival.Address(ctx), clientName(ctx), action, "ok", t}
	if err != nil {
		line.Outcome = errdefs.Of(err).Reason
	}
	fields := []any{"who", line.Who, "action", action, "outcome", line.Outcome}
	if line.Address != "" {
		fields = append(fields, "address", line.Address)
	}
	a.logger.Info("an operator's request", fields...)
	a.write(line)
}

// recordRollout records how a deploy, rollback or removal has ended. Its request only begins the rollout.
func (a *auditLog) recordRollout(v *snakepitv1.DeployVersion) {
	target := rpc.Target{Bundle: v.GetBundle(), Version: v.GetNumber()}
	a.write(auditLine{time.Now().UTC(), "", v.GetBy(), "EndRollout", errdefs.Reason(v.GetOutcome()), target})
}

func (a *auditLog) write(line auditLine) {
	if a.path != "" {
		a.mu.Lock()
		defer a.mu.Unlock()
		if err := appendAudit(a.path, line); err != nil {
			a.logger.Error("the audit log can't be written", "who", line.Who, "action", line.Action, "error", err)
		}
	}
}

func (a *auditLog) recordJobs(ctx context.Context, action string, r jobwire.Request, err error) {
	target := rpc.Target{Session: names.Cut(r.Session), Jobs: map[string]string{}}
	for name, value := range map[string]string{"state": string(r.State), "tool": r.Tool, "prefix": r.Prefix} {
		if value != "" {
			target.Jobs[name] = names.Cut(value)
		}
	}
	for name, at := range map[string]int64{"since": r.Since, "until": r.Until} {
		if at != 0 {
			target.Jobs[name] = jobwire.Time(at).UTC().Format(time.RFC3339)
		}
	}
	if r.Caller != "" {
		target.Tokens = []string{names.Cut(r.Caller)}
	}
	a.record(ctx, action, target, err)
}

func appendAudit(path string, line auditLine) error {
	text, err := json.Marshal(line)
	if err != nil {
		return err
	}
	if st, err := os.Stat(path); err == nil && st.Size() >= maxAudit {
		if err := os.Rename(path, path+".1"); err != nil {
			return err
		}
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(append(safetext.EscapeJSON(text), '\n'))
	return errors.Join(err, f.Close())
}
