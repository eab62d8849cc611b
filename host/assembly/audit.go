package assembly

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/arrival"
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

// audit records what an operator has done, in the log and in the data directory.
func (h *Host) audit(ctx context.Context, action string, t rpc.Target, err error) {
	line := auditLine{time.Now().UTC(), arrival.Address(ctx), clientName(ctx), action, "ok", t}
	if err != nil {
		line.Outcome = errdefs.Of(err).Reason
	}
	fields := []any{"who", line.Who, "action", action, "outcome", line.Outcome}
	if line.Address != "" {
		fields = append(fields, "address", line.Address)
	}
	h.logger.Info("an operator's request", fields...)
	h.writeAudit(line)
}

// auditRollout records how a deploy, rollback or removal has ended. Its request only begins the rollout.
func (h *Host) auditRollout(v *snakepitv1.DeployVersion) {
	target := rpc.Target{Bundle: v.GetBundle(), Version: v.GetNumber()}
	h.writeAudit(auditLine{time.Now().UTC(), "", v.GetBy(), "EndRollout", errdefs.Reason(v.GetOutcome()), target})
}

func (h *Host) writeAudit(line auditLine) {
	if path := h.dirs.InData("audit.log"); path != "" {
		h.auditing.Lock()
		defer h.auditing.Unlock()
		if err := appendAudit(path, line); err != nil {
			h.logger.Error("the audit log can't be written", "who", line.Who, "action", line.Action, "error", err)
		}
	}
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
