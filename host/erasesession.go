package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// SessionsToErase returns some ids, and those of the sessions that MCP clients may have had under the same names in other
// pools. Errors: invalid_arguments for an id; conflict if ctx is of a call that one of the sessions waits for.
func (h *Host) SessionsToErase(ctx context.Context, ids []string) (all []string, _ error) {
	pools := h.companionPools()
	for _, id := range ids {
		if err := driver.ValidateSessionID(driver.SessionID(id)); err != nil {
			return nil, err
		}
		all = append(all, id)
		for _, name := range pools {
			if companion := toolhints.CompanionOf(id, name); len(companion) <= names.MaxID {
				all = append(all, companion)
			}
		}
	}
	for _, id := range all {
		if pool.LineageOf(ctx).Has(driver.SessionID(id)) {
			e := errdefs.New(errdefs.Conflict, "session %q can't be erased by its own call; nothing was erased", names.Cut(id))
			e.Hint = "erase the session after that call has ended"
			return nil, e
		}
	}
	return all, nil
}

// EraseResults drops the ends of some closed sessions' calls for good. Its errors are those of the file system.
func (h *Host) EraseResults(sessions []string) error { return h.callIDs.Erase(sessions) }
