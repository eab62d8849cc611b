package memorystore

import "time"

// restPerRow is how much each row adds to the time between two scans of all rows. A scan takes a few microseconds for a row.
const restPerRow = 500 * time.Microsecond

// scanRest is the least time between two regular scans of so many rows or checkpoints. It grows with their number, so
// the share of a core that the scans take doesn't.
func scanRest(rows int) time.Duration { return time.Duration(rows) * restPerRow }
