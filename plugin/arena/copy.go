package arena

import (
	"bytes"
	"errors"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
)

const (
	// pieceSize is the most that one copy moves. The runtime can't preempt a copy, so a longer copy
	// would hold up the garbage collector, and with it every call. It would also bypass the CPU's cache,
	// where the next reader finds the data.
	pieceSize = 256 << 10
	// bytesPerCopier is how many bytes it takes for one more goroutine to be worth its cost.
	bytesPerCopier = 1 << 20
	// maxCopiers leaves the other cores to calls.
	maxCopiers = 4
)

var errFault = errors.New("the system has no memory for a page of the arena")

// access runs a copy from or to an arena. A page that the system refuses is a SIGBUS, which
// becomes an error here.
func access(copying func()) (err error) {
	before := debug.SetPanicOnFault(true)
	defer debug.SetPanicOnFault(before)
	defer func() {
		if recover() != nil {
			err = errFault
		}
	}()
	copying()
	return nil
}

// copyOut returns a copy of a message in an arena. Join doesn't clear the memory first, which
// gains as much as a second core would.
func copyOut(from []byte) (message []byte, err error) {
	err = access(func() {
		pieces := slices.Collect(slices.Chunk(from, pieceSize))
		message = bytes.Join(pieces, nil)
	})
	return message, err
}

// copyIn copies parts behind each other into an arena.
func copyIn(to []byte, parts [][]byte) error {
	for _, part := range parts {
		if err := copyPart(to, part); err != nil {
			return err
		}
		to = to[len(part):]
	}
	return nil
}

// copyPart gives each piece to whichever of its goroutines is free.
func copyPart(to, from []byte) error {
	if len(from) <= pieceSize {
		return access(func() { copy(to, from) })
	}
	var taken atomic.Int64
	pieces := func() {
		size := int64(len(from))
		for {
			start := taken.Add(pieceSize) - pieceSize
			if start >= size {
				return
			}
			copy(to[start:], from[start:min(start+pieceSize, size)])
		}
	}
	copiers := max(1, min(len(from)/bytesPerCopier, maxCopiers, runtime.GOMAXPROCS(0)))
	errs := make([]error, copiers)
	var helpers sync.WaitGroup
	for i := 1; i < len(errs); i++ {
		helpers.Go(func() { errs[i] = access(pieces) })
	}
	errs[0] = access(pieces)
	helpers.Wait()
	return errors.Join(errs...)
}
