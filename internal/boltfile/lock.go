package boltfile

import (
	"os"
	"time"
)

// lockMode says whether others may hold the lock too.
type lockMode int

const (
	shared lockMode = iota
	exclusive
)

// lockPoll is the time between two tries to get a lock: the system's own wait has no
// timeout.
const lockPoll = 10 * time.Millisecond

// lock takes the lock that bbolt takes. It waits for at most wait. release unlocks it.
func lock(f *os.File, mode lockMode, wait time.Duration) error {
	for deadline := time.Now().Add(wait); ; time.Sleep(lockPoll) {
		held, err := tryLock(f, mode)
		if held || err != nil {
			return err
		}
		if !time.Now().Before(deadline) {
			return ErrLocked
		}
	}
}

// release unlocks and closes a file. Closing alone leaves the lock with a child process that another
// goroutine has forked, until that child has started its program.
func release(f *os.File) error {
	unlock(f)
	return f.Close()
}
