package host

import "context"

// LastCalls gives package embed the time of each session's last call, once Run has returned. It returns nil
// without sessions. Errors are those of the registry.
func (h *Host) LastCalls(ctx context.Context) ([]byte, error) { return h.sessions.ExportLastCalls(ctx) }

// TakeLastCalls takes the last host's LastCalls, before Run. No other host may have had the sessions since. When a
// new session lacks room, those expire that have had no call for their time to live, under both hosts together.
func (h *Host) TakeLastCalls(ctx context.Context, lastCalls []byte) error {
	return h.sessions.ImportLastCalls(ctx, lastCalls)
}

// makeRoomForSession reports whether a call that was refused for max_sessions should try again. A pool with a worker
// for each session has other quotas with the same reason, for which no session expires.
func (c *Call) makeRoomForSession(ctx context.Context, refusal error) bool {
	h, p := c.host, c.target.pool
	if c.attempt.Load() != nil || (p != nil && p.Config().Settings.PerSession && h.sessions.Room() > 0) {
		return false
	}
	return h.sessions.MakeRoom(ctx, refusal, h.epoch.Add(c.arrived))
}
