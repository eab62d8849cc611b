package config

import "time"

// StopWait is how long a stop waits for what it would lose otherwise: running jobs, and the saves of sessions. It's zero if
// the user has set shutdown_timeout, which those then get as all calls do.
func (c *Config) StopWait() time.Duration {
	if !c.Origin("shutdown_timeout").IsDefault() {
		return 0
	}
	const longest = 30 * 24 * time.Hour // also for a stream_timeout without end, so that a sum of times doesn't overflow
	return min(c.StreamTimeout, longest)
}
