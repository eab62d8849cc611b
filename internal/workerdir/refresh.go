package workerdir

import (
	"context"
	"os"
	"path/filepath"
	"time"
)

// Refresh sets the time of last access of all that is in a run folder and in the folders that it links to.
// Cleaners that go by age then spare it. Times of modification stay. What can't be reached is left out.
func Refresh(ctx context.Context, run string) {
	refreshTree(ctx, run)
	entries, _ := os.ReadDir(run) // a folder that is gone has nothing to keep
	for _, entry := range entries {
		dir := filepath.Join(run, entry.Name())
		for _, link := range []string{ScratchLink(dir), filepath.Join(dir, privateLink)} {
			if target := linkedBy(link); target != "" {
				refreshTree(ctx, target)
			}
		}
	}
}

func refreshTree(ctx context.Context, top string) {
	parent, err := os.OpenRoot(filepath.Dir(top))
	if err != nil {
		return
	}
	defer func() { _ = parent.Close() }() // only read
	refresh(ctx, parent, filepath.Base(top), 0)
}

func refresh(ctx context.Context, parent *os.Root, name string, depth int) {
	info, err := parent.Lstat(name)
	if err != nil || info.Mode().Type() == os.ModeSymlink {
		return
	}
	_ = parent.Chtimes(name, time.Now(), time.Time{}) // it may be gone by now
	if !info.IsDir() || depth > maxOpen {
		return
	}
	folder, err := parent.OpenRoot(name)
	if err != nil {
		return
	}
	defer func() { _ = folder.Close() }()           // only read
	_ = eachName(folder, func(entry string) error { // the next Refresh tries again
		refresh(ctx, folder, entry, depth+1)
		return ctx.Err()
	})
}
