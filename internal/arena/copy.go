package arena

import (
	"errors"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"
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

var errFault = errors.New("the system ran out of memory for the shared memory arena")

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

// copyOut returns a copy of a message in an arena.
func copyOut(from []byte) ([]byte, error) {
	message := uncleared(len(from))
	if err := copyPart(message, from); err != nil {
		return nil, err
	}
	return message, nil
}

// uncleared returns bytes that the caller must overwrite. Clearing them would cost half as much as the copy,
// and a strings.Builder is the one way in which Go gives out memory without that.
func uncleared(size int) []byte {
	var b strings.Builder
	b.Grow(size)
	b.WriteByte(0)                                           // An empty string needn't point at its memory.
	return unsafe.Slice(unsafe.StringData(b.String()), size) //nolint:gosec // Grow has allocated so much, and nothing else has the string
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
	pieces := func() error {
		size := int64(len(from))
		for {
			start := taken.Add(pieceSize) - pieceSize
			if start >= size {
				return nil
			}
			// The call of a function is where the runtime can preempt this loop.
			if err := access(func() { copy(to[start:], from[start:min(start+pieceSize, size)]) }); err != nil {
				return err
			}
		}
	}
	copiers := max(1, min(len(from)/bytesPerCopier, maxCopiers, runtime.GOMAXPROCS(0)))
	errs := make([]error, copiers)
	var helpers sync.WaitGroup
	for i := 1; i < len(errs); i++ {
		helpers.Go(func() { errs[i] = pieces() })
	}
	errs[0] = pieces()
	helpers.Wait()
	return errors.Join(errs...)
}
