package assembly

import (
	"io"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/logging"
	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Config describes a host.
type Config struct {
	// embed.Config describes these fields. Debugger may also be the socket of the command line's terminal.
	File          string
	Environ       []string
	Adapter       string
	Workers       int
	Pools         []Pool
	DataDir       string
	Instance      string
	Set           []string
	Logger        hclog.Logger
	Slog          *slog.Logger
	Output        io.Writer
	Version       string
	Watch         bool
	Serve         bool
	Debugger      string
	Progress      io.Writer
	OnCall        func(where errdefs.Where, took time.Duration, err error)
	OnReload      func(pool string, err error)
	S3            bucket.Driver
	Jobs          jobstore.Driver
	SkipSchedules bool
	FS            fs.FS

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
func (cfg Config) notify(logger hclog.Logger, text string, pairs ...any) {
	logger.Error(text, pairs...)
	if cfg.Logger != nil && !cfg.Logger.IsError() && cfg.Progress != nil {
		_, _ = io.WriteString(cfg.progress(), "warning: "+text+"\n") // progress may be lost
	}
}

// Pool is one of several pools.
type Pool struct {
	Name    string
	Adapter string
	Workers int      // zero: the knob pool_size
	Set     []string // knobs of this pool; they override those of Config
}

// Check is embed.Check, which has its description.
func Check(cfg Config) error {
	_, err := loadSettings(cfg)
	return err
}
