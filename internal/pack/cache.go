package pack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// draftFolder is the copy that is being written. It belongs to the holder of the cache's lock.
	draftFolder = "draft"
	// nameLength is how many digits of a hash name a copy.
	nameLength = 32
	lockPoll   = 20 * time.Millisecond
	otherCache = "name another folder with the knob environment_dir, or with XDG_CACHE_HOME"
)

// Cache holds unpacked copies. They lie among the environments, or in the temporary folder if the folder of
// environments can't be written.
type Cache struct {
	Environments string                // the folder of environments; empty: there is none
	Progress     io.Writer             // gets a line for each unpacking and each removal
	Observe      func() (ended func()) // is called when an unpacking begins
}

// content is what a copy is made of.
type content struct {
	name     string // for messages
	hash     string
	size     int64
	executes bool // it has programs or libraries
	fill     func(context.Context, *tree) error

	keepsChanged bool // only missing files are replaced in a copy that exists
}

// folders returns the places of copies, the preferred first.
func (c Cache) folders() []string {
	if c.Environments == "" {
		return []string{temporaryCache()}
	}
	return []string{filepath.Join(c.Environments, "packs"), temporaryCache()}
}

func temporaryCache() string {
	dir, _ := filepath.Abs(filepath.Join(os.TempDir(), fmt.Sprintf("snakepit-cache-%d", os.Getuid()))) // makeCache refuses an empty path
	return dir
}

// EnvironmentsFor returns the folder for the environments of a copy. It's in the temporary cache if the copy is.
func (c Cache) EnvironmentsFor(dir string) string {
	if filepath.Dir(dir) == temporaryCache() {
		return filepath.Join(temporaryCache(), "environments")
	}
	return c.Environments
}

// ensure returns the folder of a whole copy, which is held until [Release].
func (c Cache) ensure(ctx context.Context, of content) (string, error) {
	dir, err := c.place(of)
	if err != nil {
		return "", err
	}
	if of.executes && isNoExec(filepath.Dir(dir)) {
		return "", Refusef(otherCache, "%s can't run from %s, which is mounted noexec", of.name, filepath.Dir(dir))
	}
	if hold(dir) && of.firstDamaged(dir) == "" {
		return dir, nil
	}
	return dir, c.write(ctx, of, dir)
}

// write makes or mends the copy in dir.
func (c Cache) write(ctx context.Context, of content, dir string) error {
	ended := c.Observe()
	defer ended()
	err := withLock(ctx, filepath.Dir(dir), func() error { return c.unpack(ctx, of, dir) })
	switch {
	case ctx.Err() != nil:
		return errdefs.Ended(ctx, "while "+of.name+" was unpacked")
	case err != nil && errdefs.ReasonOf(err) == "":
		return Refusef(fmt.Sprintf("it needs %d MiB there: make room, or %s", of.size>>20+1, otherCache), "%s can't be unpacked: %v", of.name, err)
	}
	return err
}

// place returns the copy's path in the first cache that can be written, or that has the whole copy.
func (c Cache) place(of content) (dir string, err error) {
	for _, cache := range c.folders() {
		dir = filepath.Join(cache, of.hash[:nameLength])
		if err = makeCache(cache); err != nil {
			continue
		}
		if err = checkWritable(cache); err == nil || of.firstDamaged(dir) == "" {
			return dir, nil
		}
	}
	return "", Refusef(otherCache, "%s can't be unpacked, since no cache can be written: %v", of.name, err)
}

// makeCache refuses a temporary cache in which another user could have put code.
func makeCache(cache string) error {
	if cache != temporaryCache() {
		return os.MkdirAll(cache, folderMode)
	}
	if err := os.Mkdir(cache, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if st, err := os.Lstat(cache); err != nil || !discover.IsPrivate(st) {
		return fmt.Errorf("%s isn't a folder that only this user can open", cache)
	}
	return nil
}

func checkWritable(cache string) error {
	lock, err := openLock(cache)
	if err != nil {
		return err
	}
	return lock.Close()
}

func openLock(cache string) (*os.File, error) {
	return os.OpenFile(filepath.Join(cache, "lock"), os.O_RDWR|os.O_CREATE, 0o600)
}

// unpack needs the cache's lock.
func (c Cache) unpack(ctx context.Context, of content, dir string) error {
	defer hold(dir)
	switch name := of.firstDamaged(dir); name {
	case "": // Another program was first.
		return nil
	case listFile:
		c.sayf("unpacking %s into %s", of.name, dir)
	default:
		c.sayf("unpacking %s again, since %s is missing or has changed", of.name, filepath.Join(dir, name))
	}
	cache := filepath.Dir(dir)
	c.removeUnused(cache, keptUnused)
	t, err := newTree(ctx, filepath.Join(cache, draftFolder))
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(t.dir) }() // the next unpacking tries again
	if err := of.fill(ctx, t); err != nil {
		return err
	}
	return t.publish(dir, of)
}

// withLock calls f while no other process changes the cache, and after removing the draft of one that was killed.
func withLock(ctx context.Context, cache string, f func() error) error {
	lock, err := openLock(cache)
	if err != nil {
		return err
	}
	defer func() { _ = files.ReleaseLock(lock) }() // nothing was written
	err = files.TryLock(lock)
	for files.IsLockHeld(err) && sleep.For(ctx, lockPoll) {
		err = files.TryLock(lock)
	}
	if err != nil {
		return fmt.Errorf("lock %s: %w", cache, err)
	}
	if err := os.RemoveAll(filepath.Join(cache, draftFolder)); err != nil {
		return err
	}
	return f()
}

func (c Cache) sayf(format string, args ...any) {
	_, _ = fmt.Fprintf(c.Progress, format+"\n", args...) // progress may be lost
}
