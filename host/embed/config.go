package embed

import (
	"context"
	"io"
	"io/fs"
	"log/slog"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/assembly"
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
	// directory DataDir/instances/NAME. Empty: the knob instance.
	Instance string
	// Set holds knobs of all pools as "knob=value". `snakepit manual configuration` lists the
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
	// Watch reloads a pool as [Host.Reload] does when its adapter's files change, or
	// files that its workers have imported. Logger gets the errors.
	Watch bool
	// Serve opens the API on a Unix socket in the run folder. The data directory's
	// host.json names the socket.
	Serve bool
	// Debugger is a port on loopback, such as "5678", at which an editor attaches to a worker that has
	// debugpy; empty: none. An editor attaches to one worker,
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
	S3 S3Driver
	// Jobs lets the host store jobs. Set it to Driver() of the package host/sqlite, or with the knob job_database to
	// that of host/postgres. Nil: jobs are refused, and the program needs no library for a database.
	Jobs JobsDriver
	// SkipSchedules keeps the host from running and from changing the schedules that tools declare.
	SkipSchedules bool
	// FS has the Python code that the program carries: packs, or adapters with their modules, data and
	// locks. Modules, and the relative paths of the knobs adapter, requirements and project, are then looked
	// for in FS and not on disk. A start copies them to the user's cache once. Write //go:embed all:FOLDER, since
	// Go otherwise leaves out each __init__.py. Nil: the code is on disk.
	FS fs.FS
}

// S3Driver is what Driver of the package host/s3 returns.
type S3Driver = bucket.Driver

// JobsDriver is what Driver of the packages host/sqlite and host/postgres returns.
type JobsDriver = jobstore.Driver

// Pool is one of several pools.
type Pool struct {
	Name    string
	Adapter string
	Workers int      // zero: the knob pool_size
	Set     []string // knobs of this pool; they override those of Config
}

func (cfg Config) forAssembly() assembly.Config {
	pools := convert(cfg.Pools, func(p Pool) assembly.Pool { return assembly.Pool(p) })
	return assembly.Config{
		File: cfg.File, Environ: cfg.Environ, Adapter: cfg.Adapter, Workers: cfg.Workers, Pools: pools, DataDir: cfg.DataDir,
		Instance: cfg.Instance, Set: cfg.Set, Logger: cfg.Logger, Slog: cfg.Slog, Output: cfg.Output, Version: cfg.Version,
		Watch: cfg.Watch, Serve: cfg.Serve, Debugger: cfg.Debugger, Progress: cfg.Progress, OnCall: cfg.OnCall, OnReload: cfg.OnReload,
		S3: cfg.S3, Jobs: cfg.Jobs, SkipSchedules: cfg.SkipSchedules, FS: cfg.FS,
	}
}

// Check reports what is wrong with a configuration. It reads the files and looks for
// adapters and interpreters, and starts nothing.
func Check(cfg Config) error { return assembly.Check(cfg.forAssembly()) }

// PoolEnvironment is the Python environment of a pool.
type PoolEnvironment struct {
	Pool     string
	Dir      string   // its folder
	Lock     string   // the file that has its versions; empty: none
	Packages []string // what it has, as name==version
	Built    bool     // false: it was there already
	Warning  string   // what the pool lacks of its requirements, and why
}

// Setup builds the environments of a configuration's pools, and writes their locks. upgrade takes the
// newest versions instead of the locked ones. A pool that names no packages gets the SDK alone.
// A pack is unpacked, and the result doesn't list its pool.
func Setup(ctx context.Context, cfg Config, upgrade bool) ([]PoolEnvironment, error) {
	all, err := assembly.Setup(ctx, cfg.forAssembly(), upgrade)
	return convert(all, func(e assembly.PoolEnvironment) PoolEnvironment {
		return PoolEnvironment{Pool: e.Pool, Dir: e.Dir, Lock: e.Lock, Packages: e.Packages, Built: e.Built, Warning: e.Warning}
	}), err
}
