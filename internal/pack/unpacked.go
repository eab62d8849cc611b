package pack

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
)

// unpacked has an *Unpacked for the folder of each copy that this process has asked for.
var unpacked sync.Map //nolint:gochecknoglobals // a command has only paths, by which its copy is found

// Unpacked is a copy together with what it was made of, so that it can be mended while workers run in it.
type Unpacked struct {
	Dir string

	cache    Cache
	content  content
	complete func(ctx context.Context, wasDamaged bool) error // adds the files that content lacks; nil: there are none
	mends    atomic.Uint64
}

// remember lets Find find a copy. of.fill must work more than once.
func (c Cache) remember(dir string, of content, complete func(context.Context, bool) error) {
	of.keepsChanged = true
	c.Observe = func() func() { return func() {} } // The start that has observed is over.
	unpacked.Store(dir, &Unpacked{Dir: dir, cache: c, content: of, complete: complete})
}

// Find returns the copy that has one of the paths, or nil.
func Find(paths ...string) *Unpacked {
	for _, value := range unpacked.Range {
		u, _ := value.(*Unpacked)
		if slices.ContainsFunc(paths, func(path string) bool { return isInside(path, u.Dir) }) {
			return u
		}
	}
	return nil
}

// Mend puts back the files that are missing, and reports whether any was. It looks at each file. A file that has
// changed stays, since a tool that runs may have written it.
func (u *Unpacked) Mend(ctx context.Context) (wasDamaged bool, err error) {
	wasDamaged = u.content.firstDamaged(u.Dir) != ""
	if wasDamaged {
		if err := makeCache(filepath.Dir(u.Dir)); err != nil {
			return true, fmt.Errorf("make the cache again: %w", err)
		}
		if err := u.cache.write(ctx, u.content, u.Dir); err != nil {
			return true, err
		}
		u.mends.Add(1)
	}
	if u.complete == nil {
		return wasDamaged, nil
	}
	return wasDamaged, u.complete(ctx, wasDamaged)
}

// Mends counts how often Mend has put files back.
func (u *Unpacked) Mends() uint64 { return u.mends.Load() }
