package files

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Sync says what is on the disk when [Replace] returns.
type Sync int

// The levels of [Sync].
const (
	SyncAll     Sync = iota // the content and the name
	SyncContent             // the content; the name is durable once the caller has synced the folder
	SyncNothing             // readers see a whole file, but a power cut may leave an empty one
)

// Options say how a file is replaced. The zero value writes durably a file that only this user can read.
type Options struct {
	// Temp is the file's path while it's written. Empty: the final path with ".new".
	Temp string
	// Unique adds random digits to Temp, so that several writers may replace a file at once. Without it they
	// must take turns, and their crashes leave one temporary file at most.
	Unique bool
	// Mode is the file's mode before the umask. Zero, or with Unique: 0600.
	Mode fs.FileMode
	Sync Sync
	// SyncFile syncs the content; nil: the method Sync of the file.
	SyncFile func(*os.File) error
}

// Replace writes a file in one step, so that the path has either its former content or all of data. A failed
// write leaves no temporary file. Errors are those of the file system, and name a path.
func Replace(path string, data []byte, o Options) error {
	o.Temp = cmp.Or(o.Temp, path+".new")
	return ReplaceFunc(o, func(w io.Writer) (string, error) {
		_, err := w.Write(data)
		return path, err
	})
}

// ReplaceFunc is [Replace] for a stream: write gives the content, and then returns the file's path.
// o.Temp must be set.
func ReplaceFunc(o Options, write func(io.Writer) (path string, err error)) error {
	var path string
	temp, err := Stage(o, func(w io.Writer) (err error) {
		path, err = write(w)
		return err
	})
	if err != nil {
		return err
	}
	if err := Publish(temp, path); err != nil {
		return err
	}
	if o.Sync != SyncAll {
		return nil
	}
	return SyncDir(filepath.Dir(path))
}

// Stage is the slow half of [ReplaceFunc], for a caller that has other work to finish before the file may appear.
// It returns the path of the temporary file.
func Stage(o Options, write func(io.Writer) error) (temp string, err error) {
	f, err := o.create()
	if err != nil {
		return "", err
	}
	if err = write(f); err == nil {
		err = o.sync(f)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(f.Name()) // the first error is the one to report
		return "", err
	}
	return f.Name(), nil
}

// Publish gives a file of [Stage] its name, or removes it. The name is durable once the folder is synced.
func Publish(temp, path string) error {
	err := os.Rename(temp, path)
	if err != nil {
		_ = os.Remove(temp) // the first error is the one to report
	}
	return err
}

func (o Options) sync(f *os.File) error {
	switch {
	case o.Sync == SyncNothing:
		return nil
	case o.SyncFile != nil:
		return o.SyncFile(f)
	}
	return f.Sync()
}

func (o Options) create() (*os.File, error) {
	if o.Unique {
		return os.CreateTemp(filepath.Dir(o.Temp), filepath.Base(o.Temp)+"*")
	}
	return os.OpenFile(o.Temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, cmp.Or(o.Mode, 0o600))
}

// SyncDir makes durable what was made, renamed and removed in a folder.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil // NTFS keeps a journal of names
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// SyncDirIfAble is [SyncDir] without an error for a folder that can't be synced, as on some network file systems.
func SyncDirIfAble(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	_ = d.Sync() // the files themselves are on the disk
	return d.Close()
}
