package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/plugin"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	lockFile       = discover.LockFile
	recordFile     = discover.RecordFile
	socketFile     = discover.SocketFile
	logFolder      = "logs"
	ledgerFile     = "ledger.db"
	registryFolder = "registry"
	memoryFolder   = "memory"
	// instanceFile names the instance of a folder. The tokens of its workers begin with
	// that name.
	instanceFile = "instance"
	// unfinishedPrefix marks run folders that are being made or removed.
	unfinishedPrefix = ".new-"
)

// Dirs are the folders of one host. The data directory outlives the host. The run
// folder is for sockets, whose paths must be short; it outlives the host only while
// workers live on in it.
type Dirs struct {
	HTTPPort string // goes into host.json, for a successor

	data     string // empty: the host is private
	run      string
	memory   string // the folder of the checkpoints; it may not exist
	instance string

	mu           sync.Mutex // held while folders are restored; guards the fields below once Open has returned
	locks        []*os.File // of the data directory, the run folder and a private host's checkpoints, where there are such
	releaseRun   func()     // ends the run folder's protection from cleaners; nil: it has none
	restorations int
}

// Open makes and locks a host's folders. An empty data means a private host. Open first removes
// the run folders of dead hosts, and ends their processes unless a shim keeps them.
func Open(data string) (*Dirs, error) {
	data, err := Absolute(data)
	if err != nil {
		return nil, err
	}
	base, err := runBase(data)
	if err != nil {
		return nil, err
	}
	sweep(base)
	d := &Dirs{data: data, memory: memoryFolderOf(data), instance: plugin.NewInstance()}
	if data != "" {
		if err := d.lockData(); err != nil {
			return nil, err
		}
		d.removeUnfinished()
		if err := d.nameInstance(); err != nil {
			return nil, errors.Join(dirError(d.data, err), d.Close())
		}
	}
	if err := d.openRun(base); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	d.holdRun()
	return d, nil
}

// Absolute makes a path absolute, which may begin with ~; empty stays empty.
func Absolute(data string) (string, error) {
	if data == "" {
		return "", nil
	}
	path, err := userfile.ExpandFolder(data, userfile.Home(os.Getenv))
	if err != nil {
		return "", dirError(data, err)
	}
	abs, err := filepath.Abs(path)
	if err != nil {
		return "", dirError(data, err)
	}
	return abs, nil
}

// nameInstance reads the data directory's instance, or names a new one. The file also
// has the directory's path: a copy of the directory, which may run beside the original,
// gets an instance of its own.
func (d *Dirs) nameInstance() error {
	name, err := instanceOfData(d.data)
	if err != nil {
		return err
	}
	if len(name) == len(d.instance) {
		d.instance = name
		return nil
	}
	return files.Replace(filepath.Join(d.data, instanceFile), []byte(d.instance+"\n"+d.data+"\n"), files.Options{})
}

// instanceOfData reads a data directory's instance; empty: it has none, or is a copy.
func instanceOfData(data string) (string, error) {
	b, err := os.ReadFile(filepath.Join(data, instanceFile))
	name, ok := strings.CutSuffix(string(b), "\n"+data+"\n")
	if !ok {
		name = ""
	}
	return name, ignoreMissing(err)
}

func dirError(dir string, err error) error {
	if isDiskFull(err) {
		e := errdefs.Wrap(errdefs.DiskFull, err, "data directory %s", dir)
		e.Hint = "make room there, or give another folder with --data-dir"
		return e
	}
	e := errdefs.Wrap(errdefs.InvalidConfig, err, "data directory %s", dir)
	e.Hint = "give a folder that this user can write, with --data-dir"
	return e
}

// Close removes what isn't needed any more and unlocks the folders. The run folder
// stays while workers live on in it: they wait for the next host, or another host has
// adopted them.
func (d *Dirs) Close() error {
	var errs []error
	switch {
	case d.run == "":
	case shim.InUse(d.run):
		errs = append(errs, ignoreMissing(os.Remove(d.Socket())))
	default:
		errs = append(errs, workerdir.RemoveRun(d.run))
	}
	if d.data != "" {
		errs = append(errs, ignoreMissing(os.Remove(filepath.Join(d.data, recordFile))))
	}
	return errors.Join(append(errs, d.release())...)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// release unlocks the folders.
func (d *Dirs) release() error {
	d.dropHold()
	var errs []error
	for _, f := range d.locks {
		errs = append(errs, files.ReleaseLock(f))
	}
	return errors.Join(errs...)
}
