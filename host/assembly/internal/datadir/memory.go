package datadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// diskTemp is on disk also where /tmp and the run folders are in memory.
	diskTemp = "/var/tmp"
	// scratchPrefix begins the name of a private host's folder of checkpoints. workerdir.RemoveRun follows only a
	// link to such a name.
	scratchPrefix = "snakepit-scratch-"
)

// Memory is the folder of the checkpoints of sessions. It doesn't exist before its first use.
func (d *Dirs) Memory() string { return d.memory }

// memoryFolderOf chooses the folder of a host's checkpoints. For a private host it first removes the folders of
// private hosts whose run folders have vanished, as in a reboot.
func memoryFolderOf(data string) string {
	if data != "" {
		return filepath.Join(data, memoryFolder)
	}
	temp := os.TempDir()
	if os.Getenv("TMPDIR") == "" && writable(diskTemp) {
		temp = diskTemp
	}
	base := filepath.Join(temp, fmt.Sprintf("snakepit-memory-%d", os.Getuid()))
	sweepMemory(base)
	return filepath.Join(base, scratchPrefix+rand.Text())
}

// sweepMemory removes the folders below base that no live host has locked. After an error, the next sweep tries again.
func sweepMemory(base string) {
	if checkPrivate(base) != nil {
		return
	}
	for _, dir := range unlockedUnder(base) {
		_ = os.RemoveAll(dir) // no host takes that name again
	}
}

func unlockedUnder(base string) (all []string) {
	release, err := lockBase(base)
	if err != nil {
		return nil
	}
	defer release()
	for _, dir := range runFolders(base) {
		f, err := files.OpenFolder(dir)
		if err != nil {
			continue
		}
		if files.TryLock(f) == nil {
			all = append(all, dir)
		}
		_ = files.ReleaseLock(f) // nothing was written
	}
	return all
}

// PrepareMemory makes and locks a private host's folder of checkpoints, and links the run folder to it. Each
// removal of the run folder then removes it too. Like [Dirs.Restore], a later call makes again what is gone.
func (d *Dirs) PrepareMemory() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.restore(); err != nil {
		return err
	}
	if d.data != "" || len(d.locks) > 1 && isAt(d.locks[1], d.memory) {
		return nil
	}
	if err := d.makePrivateMemory(); err != nil {
		e := errdefs.Wrap(errdefs.InvalidConfig, errors.Join(err, os.RemoveAll(d.memory)), "folder %s, for the memory of sessions", d.memory)
		e.Hint = "set TMPDIR to a folder on a disk that this user can write, or give the host a data directory"
		return e
	}
	return nil
}

func (d *Dirs) makePrivateMemory() error {
	base, anchor := filepath.Dir(d.memory), filepath.Join(d.run, memoryFolder)
	if err := errors.Join(os.MkdirAll(base, 0o700), os.MkdirAll(anchor, 0o700)); err != nil {
		return err
	}
	if checkPrivate(base) != nil {
		return errors.New("its parent isn't a folder that only this user can open")
	}
	release, err := lockBase(base)
	if err != nil {
		return err
	}
	defer release()
	_ = os.Symlink(d.memory, workerdir.ScratchLink(anchor)) // without the link, the next private host removes the folder
	if err := os.Mkdir(d.memory, 0o700); err != nil {
		return err
	}
	f, err := files.OpenFolder(d.memory)
	if err != nil {
		return err
	}
	if len(d.locks) > 1 {
		_ = d.locks[1].Close() // its folder is gone
	}
	d.locks = append(d.locks[:1], f)
	return files.TryLock(f)
}

// KeepMemory makes a second folder with hard links to the files of the checkpoints, and returns its path;
// empty: the host has no checkpoints.
func (d *Dirs) KeepMemory() (kept string, err error) {
	if existing(d.memory) == "" {
		return "", nil
	}
	kept = freeName(d.memory + ".torn")
	return kept, fs.WalkDir(os.DirFS(d.memory), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return os.Mkdir(filepath.Join(kept, name), 0o700)
		}
		return os.Link(filepath.Join(d.memory, name), filepath.Join(kept, name))
	})
}
