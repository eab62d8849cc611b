package embed

import (
	"io"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/logging"
	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Config describes a host. The smallest one names an adapter.
type Config struct {
	// File is the path of a YAML configuration. The fields below override its values.
	// Relative paths in it are relative to its folder. Here and in DataDir, ~/ is the
	// user's home folder. Empty: none. [Host.ReloadConfig] reads it again.
	File string
	// Environ is an environment in the form of os.Environ. Its SNAKEPIT_ variables are
	// knobs: they override File, and the fields below override them. ${NAME} in File
	// stands for a variable's value. Nil: the program's own environment isn't read.
	Environ []string
	// Adapter is FILE.py, FILE.py:Class, MODULE or MODULE:Class, FILE.pack, or exec:COMMAND
	// for a worker in another language. It's the form for a single pool, which is called
	// "default".
	Adapter string
	// Workers is the size of that pool; zero: the knob pool_size.
	Workers int
	// Pools is the form for several pools. Adapter and Workers are empty then.
	Pools []Pool
	// DataDir holds the host's lock, record, registry and logs. Empty: the knob
	// data_dir. If that's empty too the host is private and leaves nothing behind.
	DataDir string
	// Instance runs a second host beside the first host of DataDir, in the data
	// directory DataDir/instances/NAME. Empty: the knob instance. See [InstanceDir].
	Instance string
	// Set holds knobs of all pools as "knob=value". docs/configuration.md lists the
	// knobs.
	Set []string
	// Logger gets the log of the host and of its workers. Nil: slog's default logger gets the errors.
	// hclog.NewNullLogger() switches the log off.
	Logger hclog.Logger
	// Slog is Logger for programs that log with log/slog. Only one of the two may be set.
	Slog *slog.Logger
	// Output gets what the tools print, as it comes, and may be os.Stderr. Nil: Logger gets it
	// line by line, at debug level. If Output has the method Log of an hclog.Logger, it also
	// gets the log records of Python, which Logger gets otherwise.
	Output io.Writer
	// Version is the version that Status returns; empty: the module's.
	Version string
	// Successor starts the program that takes over from this host at [Host.Upgrade]. It
	// passes files as descriptors 3 and up, and that program passes them to its Config
	// as Inherit. Nil: the host can't be upgraded in place. Set it only in a program
	// that is a host and nothing else, and stops it at SIGTERM: `snakepit stop` sends that.
	Successor func(files []*os.File) (*os.Process, error)
	// OnHandOver is called with the pid of the successor when this host has nothing left, right
	// before the successor takes over. The successor waits for it. Nil: nothing is called.
	OnHandOver func(pid int)
	// Inherit are the files that a host gave to its Successor. With them, Start waits
	// until that host has handed over.
	Inherit []*os.File
	// OnTakeOver is called once that host has handed over, before this one starts anything. Nil:
	// nothing is called.
	OnTakeOver func()
	// BesideAdapter changes where tools run if neither File nor the knob directory says it:
	// in the folder of the adapter's file, not in the program's current folder.
	BesideAdapter bool
	// Watch reloads a pool as [Host.Reload] does when its adapter's files change, or
	// files that its workers have imported. Logger gets the errors.
	Watch bool
	// Serve opens the API on a Unix socket in the run folder. The data directory's
	// host.json names the socket.
	Serve bool
	// Debugger is a port on loopback, such as "5678", at which an editor attaches to a worker that has
	// debugpy, or the socket of the command line's terminal; empty: none. An editor attaches to one worker,
	// so set Workers to 1. Unless a timeout or a timeout_profile is set, calls may then take 24 hours.
	// Every user of the machine can connect to the port, and run code in the worker.
	Debugger string
	// Progress gets lines while a Python environment is built or a pack is unpacked; nil: the log does.
	Progress io.Writer
	// OnCall is called at the end of each call, which waits for it; may be nil.
	OnCall func(where errdefs.Where, took time.Duration, err error)
	// OnReload is called when Watch has reloaded a pool, or couldn't; may be nil.
	OnReload func(pool string, err error)
	// S3 lets the host write backups to s3://BUCKET/PREFIX. Set it to Driver() of the package host/s3.
	// Nil: such a backup_dir is refused, and the program needs no library for S3.
	S3 bucket.Driver
	// Jobs lets the host store jobs. Set it to Driver() of the package host/sqlite, or with the knob job_database to
	// that of host/postgres. Nil: jobs are refused, and the program needs no library for a database.
	Jobs jobstore.Driver
	// SkipSchedules keeps the host from running and from changing the schedules that tools declare.
	SkipSchedules bool
	// FS has the Python code that the program carries: packs, or adapters with their modules, data and
	// locks. Modules, and the relative paths of the knobs adapter, requirements and project, are then looked
	// for in FS and not on disk. A start copies them to the user's cache once. Write //go:embed all:FOLDER, since
	// Go otherwise leaves out each __init__.py. Nil: the code is on disk.
	FS fs.FS
}

// logger returns Config.Logger, Config.Slog, or else the errors of slog's default logger, filtered by policy.
func (cfg Config) logger(policy *logging.Policy) (hclog.Logger, error) {
	switch {
	case cfg.Logger != nil && cfg.Slog != nil:
		return nil, &errdefs.Error{Reason: errdefs.InvalidConfig, Message: "Logger and Slog are both set", Hint: "set one of them"}
	case cfg.Slog != nil:
		return policy.Filter(logging.FromSlog(cfg.Slog)), nil
	case cfg.Logger != nil:
		return policy.Filter(cfg.Logger), nil
	}
	errorsOnly := logging.FromSlog(slog.Default())
	errorsOnly.SetLevel(hclog.Error)
	return policy.Filter(errorsOnly), nil
}

// notify logs an error that no call returns. If the log is switched off, Progress gets it.
func (h *Host) notify(text string, pairs ...any) {
	h.logger.Error(text, pairs...)
	if h.cfg.Logger != nil && !h.cfg.Logger.IsError() && h.cfg.Progress != nil {
		_, _ = io.WriteString(h.cfg.progress(), "warning: "+text+"\n") // progress may be lost
	}
}

// Pool is one of several pools.
type Pool struct {
	Name    string
	Adapter string
	Workers int      // zero: the knob pool_size
	Set     []string // knobs of this pool; they override those of Config
}

// Check reports what is wrong with a configuration. It reads the files and looks for
// adapters and interpreters, and starts nothing.
func Check(cfg Config) error {
	_, err := loadSettings(cfg)
	return err
}
