package mux

import (
	"errors"
	"os"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/arena"
)

// arenaSize is the size of each arena, in bytes. Only its pages in use take memory.
const arenaSize = 128 << 20

// arenas is the memory that the two sides of a socket share. The host makes it, and seals its size.
type arenas struct {
	own    *arena.Arena // this side writes it
	other  *arena.Arena
	mapped atomic.Bool // the other side can read own
	lent   atomic.Bool // own was used since the last trim
}

// newArenas makes a host's arenas, and their files for the client. The caller closes the files.
func newArenas() (*arenas, []*os.File, error) {
	results, first, err := arena.New(arenaSize)
	if err != nil {
		return nil, nil, err
	}
	arguments, second, err := arena.New(arenaSize)
	if err != nil {
		results.Close()
		return nil, nil, errors.Join(err, first.Close())
	}
	return &arenas{own: results, other: arguments}, []*os.File{first, second}, nil
}

// mapArenas maps the files of newArenas in the client; nil: it can't.
func mapArenas(files []*os.File) *arenas {
	if len(files) != 2 {
		return nil
	}
	results, err := arena.Map(files[0], arenaSize)
	if err != nil {
		return nil
	}
	arguments, err := arena.Map(files[1], arenaSize)
	if err != nil {
		results.Close()
		return nil
	}
	a := &arenas{own: arguments, other: results}
	a.mapped.Store(true)
	return a
}

func (a *arenas) isMapped() bool { return a != nil && a.mapped.Load() }

// lend copies a message into this side's arena. It reports false if there is none, or no room.
func (a *arenas) lend(parts [][]byte) (offset int, ok bool) {
	if !a.isMapped() {
		return 0, false
	}
	a.lent.Store(true)
	return a.own.Lend(append([][]byte(nil), parts...)...) // so that only a large message's parts escape
}

// trim gives this side's pages back to the system, unless they were used since the last trim. It
// reports whether none is left.
func (a *arenas) trim() bool { return a == nil || !a.lent.Swap(false) && a.own.Trim() }

func (a *arenas) close() {
	if a != nil {
		a.own.Close()
		a.other.Close()
	}
}

func closeFiles(files []*os.File) {
	for _, f := range files {
		_ = f.Close() // nothing was written to it
	}
}
