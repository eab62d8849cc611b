package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"github.com/hashicorp/go-plugin/runner"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/plugin/internal/confined"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Config configures a launcher.
type Config struct {
	// Dir holds a folder for each worker, with its sockets. It must exist, be
	// 0700 and have a short path, because a socket's path has 107 bytes in all.
	Dir string
	// LogDir holds each worker's standard error, at most 8 MiB of it. If it's empty, only the last
	// lines are kept, in memory.
	LogDir string
	// Host is the host's name, for the workers' logs.
	Host string
	// Incarnation grows each time that the host starts; workers refuse a lower incarnation. If Ledger
	// is set, the ledger's incarnation is used instead.
	Incarnation uint64
	// Instance is the beginning of this host's worker tokens, from [NewInstance]. A host that
	// comes back must have the same Instance. If it's empty, the launcher makes a new instance.
	Instance string
	// Ledger records every process before it's forked. If it's nil, nothing is recorded.
	Ledger *ledger.Ledger
	// OrphanGrace is how long the workers wait for another host when this host dies. If it's zero,
	// they don't wait.
	OrphanGrace time.Duration
	// StopAfter is how long a worker that was frozen at the end of a lease is kept. The default is 10 s.
	StopAfter time.Duration
	// ProbeTimeout is how long a worker may stay stopped by a signal from outside. The default is 2 s.
	ProbeTimeout time.Duration
	// Isolated puts the workers into a PID namespace, which the kernel ends with the
	// shim. It needs CAP_SYS_ADMIN.
	Isolated bool
	// NoCgroups does without cgroups even where they can be used.
	NoCgroups bool
	// Secret is a text of the host's own, like a cluster's join token. Workers inherit no variable
	// that holds it.
	Secret string
	// Logger gets the workers' log lines and the launcher's. If it's nil, nothing is logged.
	Logger hclog.Logger
	// Output gets what the workers print, as it comes. If Output is nil, Logger gets the text line by
	// line, at debug level. If Output has the method Log of an hclog.Logger, it also gets the workers'
	// log records.
	Output io.Writer
	// Observer learns of processes, and gets the telemetry of adapters. It may be nil.
	Observer Observer
	// ResumeCalls lets the calls of workers outlive their host.
	ResumeCalls bool
	// ResultTTL is how long workers keep the results of named calls for the next host.
	ResultTTL time.Duration
	// LossFile records when a worker last ended. If it's empty, that time isn't known after a restart.
	LossFile string
	// CrashDir holds a report for each of the latest crashes. If it's empty, no report is written.
	CrashDir string
	// Debugger is where a tool's breakpoint() leads: the Unix socket of a terminal, or a port for
	// debugpy. If it's empty, breakpoint() leads nowhere.
	Debugger string
	// StoreSocket is the socket of the store of checkpoints. The launcher connects to it for workers
	// in a sandbox.
	StoreSocket string
	// Closed are the host's own files and folders beside Dir and LogDir. A worker in a sandbox
	// doesn't start if it could read one of them. It's a pointer so that a Config stays comparable.
	Closed *[]string
}

func (c Config) withDefaults() Config {
	c.Instance = cmp.Or(c.Instance, NewInstance())
	c.StopAfter = cmp.Or(c.StopAfter, defaults.StopAfter)
	c.ProbeTimeout = cmp.Or(c.ProbeTimeout, defaults.ProbeTimeout)
	if c.Ledger != nil {
		c.Incarnation = c.Ledger.Incarnation()
	}
	if c.Observer == nil {
		c.Observer = noObserver{}
	}
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	return c
}

// Launcher starts workers, in Python or any language that speaks the protocol, and reattaches
// the workers of an earlier host.
type Launcher struct {
	cfg         Config
	records     *records
	spawner     spawner
	wg          sync.WaitGroup // every goroutine of every worker, and each Launch
	forkservers forkservers
	limits      limitReport
	undeclaring sync.Map // the pools that reportOutdatedSDK has named
	dropped     droppedLines
	gpus        gpus
	census      confined.Census
	room        *confined.RoomWatch
	output      *sharedOutput // nil if the workers' output is logged
	logLevel    *logLevel
	step        func(string) // a hook for tests, called at each step of a start

	mu        sync.Mutex // guards survivors and isEnding
	survivors map[driver.WorkerID]*survivor
	isEnding  bool // Run waits for wg, which no further Launch may join
}

var _ driver.Launcher = (*Launcher)(nil)

// NewLauncher returns a launcher that can launch while its Run runs.
func NewLauncher(cfg Config) *Launcher {
	cfg = cfg.withDefaults()
	l := &Launcher{cfg: cfg, logLevel: newLogLevel(cfg.Logger), step: func(string) {}, survivors: map[driver.WorkerID]*survivor{}}
	l.spawner = newSpawner(cfg, &l.wg)
	_, isDirect := l.spawner.(*direct)
	hasShim := !isDirect
	l.records = newRecords(cfg.Ledger, cfg.Logger, hasShim)
	ledgerIsWhole := cfg.Ledger != nil && cfg.Ledger.SetAside() == ""
	l.records.losses.open(cfg.LossFile, ledgerIsWhole)
	l.forkservers.l = l
	l.forkservers.pool = map[string]*forkserver{}
	l.gpus.detector = hardware.New()
	l.room = confined.NewRoomWatch()
	if cfg.Output != nil {
		l.output = &sharedOutput{to: cfg.Output}
	}
	return l
}

// Run owns every process and goroutine of the workers. When ctx ends it kills the workers that
// still run, and returns once all are reaped.
func (l *Launcher) Run(ctx context.Context) error {
	spawning, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		l.forkservers.close() // so that their deaths aren't reported as failures
		cancel()
	})
	defer stop()
	watching, endWatch := context.WithCancel(spawning)
	l.wg.Go(func() { l.room.Run(watching) })
	err := l.spawner.run(spawning)
	endWatch()
	l.forsakeForeign()
	l.mu.Lock()
	l.isEnding = true
	l.mu.Unlock()
	l.wg.Wait()
	return err
}

// beginLaunch adds a Launch to wg, so that it may add goroutines while Run waits. It reports false if Run already does.
func (l *Launcher) beginLaunch() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isEnding {
		l.wg.Add(1)
	}
	return !l.isEnding
}

// Leave detaches from the workers, which go on and wait for another host within the grace.
// Each worker that has a driver.Worker must have been left before. Adopted workers are ended,
// because the next host would have to look for their shim in a folder that isn't its own, and trust
// it. Run still ends with its context.
func (l *Launcher) Leave(grace time.Duration) error {
	for _, f := range l.forkservers.close() { // the next host starts its own
		<-f.gone
	}
	return l.spawner.leave(grace)
}

// SetLease sets until when the host may run what is bound to a session. deadline is an instant of
// CLOCK_BOOTTIME in nanoseconds, or zero for a lease without end. At that instant the shim freezes
// every marked worker, whether this process runs or not. They stay frozen until a later lease is
// set or StopAfter has passed.
func (l *Launcher) SetLease(deadline int64) error { return l.spawner.lease(deadline) }

// Launch implements driver.Launcher.
func (l *Launcher) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	where := errdefs.Where{Pool: spec.Pool, Worker: string(spec.Worker)}
	if !l.beginLaunch() {
		return nil, errdefs.Wrap(errdefs.StartFailed, errStopped(), "adapter %s", spec.Command.Adapter).At(where)
	}
	defer l.wg.Done()
	if spec.Timeout <= 0 {
		spec.Timeout = defaults.StartTimeout
	}
	callers := ctx
	ctx, cancel := driver.WithStartTimeout(callers, spec.Timeout)
	defer cancel()
	s, err := l.prepare(spec)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.StartFailed, err, "adapter %s", spec.Command.Adapter).At(where)
	}
	if err := s.findForkserver(ctx); err != nil {
		s.discard()
		return nil, s.explain(ctx, err, notEndedByItself).At(where)
	}
	if spec.Settings.Fork && s.proc.forkserver == nil { // the worker's own import gets the whole time
		ctx, cancel = driver.WithStartTimeout(callers, spec.Timeout)
		defer cancel()
	}
	if err := s.takeGPUs(ctx); err != nil {
		s.discard()
		return nil, s.explain(ctx, err, notEndedByItself).At(where)
	}
	l.cfg.Observer.WorkerStarted(spec.Pool, spec.Worker)
	s.plugin = s.client()
	w, err := s.start(ctx, serve)
	if err != nil {
		s.endIfLate(ctx)
		byItself := s.discard()
		s.discardForkserver(ctx)
		s.releaseUnusedGPUs()
		return nil, s.explain(ctx, err, byItself).At(where)
	}
	return w, nil
}

// prepare makes the worker's folder and its command; nothing runs yet.
func (l *Launcher) prepare(spec driver.Spec) (*startup, error) {
	if err := checkFolder(spec.Command.Dir); err != nil {
		return nil, err
	}
	policy, err := l.policyOf(spec)
	if err != nil {
		return nil, err
	}
	dir, err := l.workerDir()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(spec.Command.Path, spec.Command.Args...) //nolint:noctx,gosec // the worker outlives its launch; the command is the operator's
	var private workerdir.Private
	if hasPrivateFolder(spec) {
		private, err = workerdir.MakePrivate(dir)
		if err != nil {
			err = fmt.Errorf("create the worker's own folder in TMPDIR: %w", err)
		}
		cmd.Dir = private.Files()
	} else {
		cmd.Dir, err = workingFolder(spec.Command.Dir, dir)
	}
	if err == nil && policy != nil { // the worker can grow this file, so it counts among its own, and fills no run folder
		err = os.Symlink(filepath.Join(string(private), stackFile), filepath.Join(dir, stackFile))
	}
	if err != nil {
		return nil, errors.Join(err, workerdir.Remove(dir))
	}
	log := l.workerLog(spec.Worker)
	p := newProcess(spec.Worker, cmd, log, l)
	p.private = private
	p.setLimits(spec, policy)
	p.base = ledger.Record{Pool: spec.Pool, Fingerprint: adaptercode.Digest(spec), Dir: dir}
	return &startup{l: l, spec: spec, dir: dir, logger: log.logger, proc: p}, nil
}

// hasPrivateFolder reports whether a worker runs in a folder that no other worker may use.
func hasPrivateFolder(spec driver.Spec) bool {
	return spec.Settings.PerSession || spec.Settings.Sandbox != ""
}

// workingFolder returns the folder in which a process runs. That is the folder chosen. If chosen is
// empty, workingFolder makes an empty folder inside own. The process doesn't run in own itself,
// because own holds the sockets, which a tool that clears its working folder must not remove.
func workingFolder(chosen, own string) (string, error) {
	if chosen != "" {
		return chosen, nil
	}
	work := filepath.Join(own, workFolder)
	return work, os.Mkdir(work, 0o700)
}

// checkFolder checks that a worker can run in dir. An empty dir stands for the worker's own folder.
// Without this check, the error of the fork would read as if the program were missing.
func checkFolder(dir string) error {
	if dir == "" {
		return nil
	}
	if _, err := os.Stat(dir + string(filepath.Separator) + "."); err != nil {
		e := errdefs.Wrap(errdefs.StartFailed, err, "the folder in which the tools run can't be used")
		e.Hint = "make the folder again, or set the knob directory to another one"
		return e
	}
	return nil
}

// notify logs an error that no call returns. If the log is switched off, Config.Output gets it.
func (l *Launcher) notify(logger hclog.Logger, text string) {
	logger.Error(text)
	if out := l.output; out != nil && !logger.IsError() {
		out.mu.Lock()
		defer out.mu.Unlock()
		_, _ = io.WriteString(out.to, "snakepit: "+text+"\n") // a failed write can't be reported
	}
}

// newWorkerLog makes a worker's log that writes to no file.
func (l *Launcher) newWorkerLog(id driver.WorkerID) *workerLog {
	log := &workerLog{logger: l.log(id), dropped: &l.dropped}
	if l.output != nil {
		log.output = &toolOutput{shared: l.output, log: log}
	}
	return log
}

func (l *Launcher) workerLog(id driver.WorkerID) *workerLog {
	log := l.newWorkerLog(id)
	if l.cfg.LogDir != "" {
		log.path = filepath.Join(l.cfg.LogDir, filepath.Base(string(id))+".log")
	}
	return log
}

// takeGPUs assigns devices to the worker, if its pool's knobs ask for any.
func (s *startup) takeGPUs(ctx context.Context) (err error) {
	demand := hardware.DemandOf(s.spec.Settings.GPUs)
	s.devices, err = s.l.gpus.take(ctx, s.spec.Worker, demand, s.spec.Command.Env)
	if demand.Share < hardware.Whole {
		s.proc.base.DeviceShare = int(demand.Share)
	}
	s.proc.base.Devices = strings.Join(s.devices, ",")
	return err
}

// releaseUnusedGPUs releases the devices of a worker that never had a process. For any other
// worker, the end of its process releases them.
func (s *startup) releaseUnusedGPUs() {
	if s.proc.identity().PID == 0 {
		s.l.gpus.release(s.spec.Worker)
	}
}

// workerDirDigits is how many hexadecimal digits name a worker's folder.
const workerDirDigits = 12

func isWorkerDir(name string) bool {
	return len(name) == workerDirDigits && strings.Trim(name, "0123456789abcdef") == ""
}

// workerDir makes a folder with a random name. A socket's path must never be used twice, since
// gRPC binds over a live socket without an error.
func (l *Launcher) workerDir() (string, error) {
	if n := LongestSocketIn(l.cfg.Dir); n > MaxSocketPath {
		return "", fmt.Errorf("sockets under %s would have paths of %d bytes, but the system allows at most %d; set XDG_RUNTIME_DIR to a shorter folder, or make /tmp writable", l.cfg.Dir, n, MaxSocketPath)
	}
	dir := filepath.Join(l.cfg.Dir, randomHex(workerDirDigits/2))
	return dir, os.Mkdir(dir, 0o700)
}

// socketsFolder is in a worker's folder. It stands in for the folder that go-plugin makes there, whose
// name would take up to 20 bytes of each socket's path.
const socketsFolder = "s"

// MaxSocketPath is how many bytes the path of a Unix socket may have on this system.
const MaxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// LongestSocketIn is the length of the longest path that a worker's socket has with dir as Config.Dir.
func LongestSocketIn(dir string) int {
	// The longest name, Python's, takes 25 of these bytes with socketsFolder. The figure also decides where a
	// host has its run folder, and an upgrade needs the same folder as before.
	const below = 35
	return len(filepath.Clean(dir)) + len("/") + workerDirDigits + below
}

// client is go-plugin's side of the process. Some options are unset on purpose. AutoMTLS sends
// a P-521 certificate, which grpc-python's BoringSSL refuses. Managed keeps every client until
// the program ends. The broker's multiplexing needs yamux below gRPC.
func (s *startup) client() *goplugin.Client {
	return goplugin.NewClient(&goplugin.ClientConfig{
		HandshakeConfig:  goplugin.HandshakeConfig{MagicCookieKey: cookieKey, MagicCookieValue: cookieValue},
		VersionedPlugins: map[int]goplugin.PluginSet{protocolVersion: {pluginName: workerPlugin{}}},
		AllowedProtocols: []goplugin.Protocol{goplugin.ProtocolGRPC},
		RunnerFunc: func(_ hclog.Logger, spec *exec.Cmd, _ string) (runner.Runner, error) {
			sockets := filepath.Join(s.dir, socketsFolder)
			env := s.proc.environ(s.spec, append(spec.Env, goplugin.EnvUnixSocketDir+"="+sockets)...)
			s.proc.cmd.Env = replaceVariables(env, gpuEnviron(s.devices))
			return s.proc, os.Mkdir(sockets, 0o700)
		},
		SkipHostEnv:      true,
		SyncStdout:       stdioWriter{s.proc},
		SyncStderr:       stdioWriter{s.proc},
		GRPCDialOptions:  s.proc.dialOptions(),
		UnixSocketConfig: &goplugin.UnixSocketConfig{TempDir: s.dir},
		StartTimeout:     s.spec.Timeout,
		Logger:           hclog.NewNullLogger(),
	})
}
