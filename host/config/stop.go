package config

import "time"

// JobWait is how long a stop goes on serving while it waits for running jobs. It's zero if the user has set
// shutdown_timeout, which jobs then get as all calls do.
func (c *Config) JobWait() time.Duration {
	if !c.Origin("shutdown_timeout").IsDefault() {
		return 0
	}
	const longest = 30 * 24 * time.Hour // also for a stream_timeout without end, so that a sum of times doesn't overflow
	return min(c.StreamTimeout, longest)
}
