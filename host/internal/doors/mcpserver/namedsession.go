package mcpserver

import (
	"context"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// A session belongs to one pool, but a model passes one name to all tools. The first pool gets the session with
// that name, and each other pool a companion: see toolhints.CompanionOf.

// sessionArgument names a session. The newest revision of the protocol has no sessions of its own.
const sessionArgument = "snakepit_session"

// The descriptions of sessionArgument, for clients with and without a session of their own.
const (
	mayNameSession  = `Optional. Pass "new" to begin a separate session, and then the name that the result gives.`
	mustNameSession = "Without this, no variables, files or other state are kept between calls. " +
		`To keep them, pass "new" once, and then the name that its result gives in each call of any tool.`
)

// sessionIn returns the session that a name means in a pool. A companion that exists stays in use after
// the session with the name has expired.
func (s *server) sessionIn(ctx context.Context, pool string, name driver.SessionID) driver.SessionID {
	if name == "" || pool == "" || !s.hasSeveralPools.Load() {
		return name
	}
	first := s.Host.PoolsOfSession(ctx, string(name))
	companion := toolhints.CompanionOf(string(name), pool)
	if first.AnswersTo(pool) || (first.Pool == "" && !s.Host.PoolsOfSession(ctx, companion).AnswersTo(pool)) {
		return name
	}
	return driver.SessionID(companion)
}

// withCompanion repeats a call in its session's companion if another pool has the session. That pool's first
// call may have overtaken sessionIn, or the host doesn't show its sessions to this caller.
func withCompanion(door jobs.Door) jobs.Door {
	return func(ctx context.Context, req driver.Request, each func(driver.Message) error) error {
		err := door(ctx, req, each)
		if !isOfOtherPool(err, req) {
			return err
		}
		req.Session = driver.SessionID(toolhints.CompanionOf(string(req.Session), req.Pool))
		req.MustExist = false
		return door(ctx, req, each)
	}
}

// isOfOtherPool goes by the message, because nodes of all releases report this as a plain invalid_arguments.
func isOfOtherPool(err error, req driver.Request) bool {
	if !isRefusal(err, errdefs.InvalidArguments) || !mayBeAbout(err, req.Session) {
		return false
	}
	message := errdefs.Of(err).Message
	return strings.Contains(message, `" belongs to pool `) && strings.HasSuffix(message, ", not "+req.Pool)
}

func hasSeveralPools(all []driver.OfferedTool) bool {
	pools := map[string]bool{}
	for _, t := range all {
		pools[t.Pool] = true
	}
	delete(pools, "")
	return len(pools) > 1
}
