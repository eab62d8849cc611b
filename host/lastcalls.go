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
