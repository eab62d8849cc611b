package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/plugin/internal/confined"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// discardTimeout bounds how long a failed launch waits for its process to be
// reaped after SIGKILL.
const discardTimeout = 5 * time.Second

// ownExitTime is how long a failed start waits for the process to end by itself, so that the
// error can hold its exit and its last lines.
const ownExitTime = 500 * time.Millisecond

// startup is one launch under way.
type startup struct {
	l      *Launcher
	spec   driver.Spec
	dir    string
	logger hclog.Logger
	proc   *process
	plugin *goplugin.Client

	watchdog *confined.Watchdog // nil without a sandbox

	devices         []string // the GPUs that are assigned to it
	lastIncarnation uint64   // the last incarnation that attached to the worker; another host's may be higher than this host's

	isSurvivor bool // an earlier host has started it

	watching sync.WaitGroup // the goroutine that ends the process with the start's time
}

// findForkserver finds the forkserver that the worker is to be forked from. It leaves
// process.forkserver nil if the worker is to be executed.
func (s *startup) findForkserver(ctx context.Context) error {
	if s.spec.Trial {
		return nil
	}
	if !s.spec.Settings.Fork {
		s.l.forkservers.discardOf(s.spec)
		return nil
	}
	found, unfit, err := s.l.forkservers.find(ctx, s.spec)
	s.proc.forkserver = found
	if unfit != "" {
		s.proc.noteFallback(unfit)
	}
	return err
}

// discardForkserver discards the forkserver of a worker that didn't start: the adapter may
// have been changed since the import.
func (s *startup) discardForkserver(ctx context.Context) {
	if s.proc.forkserver != nil && !errors.Is(ctx.Err(), context.Canceled) {
		s.proc.forkserver.discard()
	}
}

// start goes from nothing to a worker that takes calls. Whatever it waits for ends
// with ctx, and with the process.
func (s *startup) start(ctx context.Context, serve driver.ToolServer) (_ driver.Worker, err error) {
	stopWatchdog := s.startWatchdog(ctx)
	defer func() {
		if err != nil {
			stopWatchdog()
		}
	}()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(errStarted)
	s.watching.Add(1)
	s.l.wg.Go(func() {
		defer s.watching.Done()
		s.watch(ctx, cancel)
	})
	makeStackFile(s.dir)
	d, err := s.handshake()
	if err != nil {
		return nil, err
	}
	if err := checkHealth(ctx, d); err != nil {
		return nil, err
	}
	desc, err := s.describe(ctx, d)
	if err != nil {
		return nil, err
	}
	if err := s.checkSandbox(&desc); err != nil {
		return nil, err
	}
	s.l.step("described")
	conn, err := s.attach(ctx, d)
	if err != nil {
		return nil, err
	}
	s.l.step("attached")
	if err := s.complete(desc); err != nil {
		return nil, err
	}
	s.l.step("completed")
	return s.worker(ctx, desc, conn, serve)
}

// complete records how a later host finds the worker.
func (s *startup) complete(desc driver.Description) error {
	rec := s.proc.record()
	rec.Reattach.Slots = desc.Slots
	rec.Reattach.Incarnation = s.incarnation()
	if err := s.l.records.complete(rec); err != nil {
		return err
	}
	return s.proc.setNote(note(rec))
}

// watch cancels a start whose process has died, and ends the process when the start's time is
// up: go-plugin's own waits take no context.
func (s *startup) watch(ctx context.Context, cancel context.CancelCauseFunc) {
	select {
	case <-s.proc.exited:
		cancel(errExited)
	case <-ctx.Done():
		if !errors.Is(context.Cause(ctx), errStarted) {
			s.end(ctx)
		}
	}
}

func (s *startup) end(ctx context.Context) {
	if s.isSurvivor {
		s.proc.Signal(sigKill)
		return
	}
	s.proc.endStart(ctx)
}

var (
	errExited  = errors.New("the process has ended")
	errStarted = errors.New("the start was cancelled")
)

// handshake runs go-plugin's part. It returns once the connection is there. go-plugin returns nil
// even if that connection has failed, so the health check follows.
func (s *startup) handshake() (dispensed, error) {
	protocol, err := s.plugin.Client()
	if err != nil {
		return dispensed{}, fmt.Errorf("handshake: %w", err)
	}
	raw, err := protocol.Dispense(pluginName)
	if err != nil {
		return dispensed{}, fmt.Errorf("dispense: %w", err)
	}
	d, ok := raw.(dispensed)
	if !ok {
		return dispensed{}, fmt.Errorf("dispense: the plugin's client has the unexpected type %T", raw)
	}
	return d, nil
}

func checkHealth(ctx context.Context, d dispensed) error {
	r, err := grpc_health_v1.NewHealthClient(d.conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{Service: goplugin.GRPCServiceName})
	if err != nil {
		return fmt.Errorf("health check: %w", err)
	}
	if st := r.GetStatus(); st != grpc_health_v1.HealthCheckResponse_SERVING {
		return fmt.Errorf("health check: the worker is %s", st)
	}
	return nil
}

// describe waits for the adapter's set-up.
func (s *startup) describe(ctx context.Context, d dispensed) (driver.Description, error) {
	request := &snakepitv1.DescribeRequest{ResultAliases: s.spec.Settings.ResultAliases}
	r, err := d.worker.Describe(errdefs.AskForWhole(ctx), request)
	if err != nil {
		return driver.Description{}, fmt.Errorf("describe: %w", errdefs.FromStatus(err))
	}
	if err := checkEdition(r); err != nil && !s.isSurvivor { // which runs on until its reload
		return driver.Description{}, err
	}
	desc, err := descriptionOf(r)
	if err != nil {
		return desc, fmt.Errorf("describe: %w", err)
	}
	desc.OutdatedSDK = outdatedSDK(r, s.spec.Settings)
	s.reportOutdatedSDK(desc.OutdatedSDK)
	desc.Process = s.proc.identity()
	desc.Executable = s.spec.Command.Path
	desc.StartedAt = time.Now()
	if s.spec.Settings.Fork {
		desc.NotForked = s.proc.fallback()
	}
	return desc, nil
}

func (s *startup) attach(ctx context.Context, d dispensed) (*connection, error) {
	r, err := d.worker.Attach(errdefs.AskForWhole(ctx), &snakepitv1.AttachRequest{
		Host:        s.l.cfg.Host,
		Incarnation: s.incarnation(),
		Worker:      string(s.spec.Worker),
		Settings: &snakepitv1.WorkerSettings{
			StrictResults: s.spec.Settings.StrictResults,
			ResultAliases: s.spec.Settings.ResultAliases,
			CheckResults:  s.spec.Settings.CheckResults,
			WholeResults:  s.spec.Settings.WholeResults,
			TellsCallers:  true,
			MaxPayload:    uint64(max(s.spec.Settings.MaxPayload, 0)),
			StopTimeout:   durationpb.New(s.stopTimeout()),
			ResumeCalls:   s.l.cfg.ResumeCalls,
			ResultTtl:     durationpb.New(s.l.cfg.ResultTTL),
		},
	})
	if err != nil {
		return nil, fmt.Errorf("attach: %w", errdefs.FromStatus(err))
	}
	if err := s.checkLaneAddress(r.GetLaneAddress()); err != nil {
		return nil, err
	}
	return &connection{
		dispensed: d, token: r.GetLaneToken(), address: r.GetLaneAddress(), kept: keptOf(r.GetKept(), time.Now()), stacks: r.GetStacks(),
		dir: s.dir, pid: s.proc.identity().PID, carrier: s.spec.Settings.Carrier, maxPayload: s.spec.Settings.MaxPayload,
	}, nil
}

// stopTimeout is how long the worker has to end by itself.
func (s *startup) stopTimeout() time.Duration {
	if given := s.spec.Settings.StopTimeout; given > 0 {
		return given
	}
	return defaults.StopTimeout
}

// incarnation returns the incarnation to attach as. A worker refuses every incarnation below its last.
// The shim has made sure that the host of that last incarnation is gone.
func (s *startup) incarnation() uint64 {
	if s.lastIncarnation == 0 {
		return s.l.cfg.Incarnation
	}
	return max(s.l.cfg.Incarnation, s.lastIncarnation+1)
}

// discard undoes a start. Afterwards there is no process and no folder. It reports whether the
// process ended by itself.
func (s *startup) discard() bool {
	s.watching.Wait()
	byItself := s.exitsByItself()
	s.proc.Signal(sigKill)
	if s.plugin != nil {
		s.l.wg.Go(s.plugin.Kill) // closes the connection; ends with the process
	}
	if s.proc.identity().PID != 0 {
		select {
		case <-s.proc.exited:
		case <-time.After(discardTimeout): // state D: it can't be killed now
			s.logger.Error("the process of a failed start can't be killed", "pid", s.proc.identity().PID)
		}
	}
	_ = workerdir.Remove(s.dir) // nothing needs the sockets, stacks and work/ of a failed start
	return byItself
}

// exitsByItself waits for ownExitTime and reports whether the process has ended.
func (s *startup) exitsByItself() bool {
	if s.proc.identity().PID == 0 {
		return false
	}
	select {
	case <-s.proc.exited:
		return true
	case <-time.After(ownExitTime):
		return false
	}
}

// notEndedByItself, as the parameter byItself of explain, says that the start didn't fail because the
// process exited on its own.
const notEndedByItself = false

// explain makes the error of a failed start: the worker's own error if it sent one, else how
// the process ended, else what the start was waiting for.
func (s *startup) explain(ctx context.Context, err error, byItself bool) *errdefs.Error {
	e := s.cause(ctx, err, byItself)
	if e.Hint == "" {
		e.Hint = s.hint(e)
	}
	return e
}

func (s *startup) cause(ctx context.Context, err error, byItself bool) *errdefs.Error {
	var typed *errdefs.Error
	switch {
	case byItself && s.proc.startError() != nil:
		if errors.As(s.proc.startError(), &typed) {
			return typed
		}
		return errdefs.Wrap(errdefs.StartFailed, s.proc.startError(), "adapter %s", s.spec.Command.Adapter)
	case errors.As(err, &typed) && (typed.Exception != nil || isSpecific(typed.Reason)):
		return typed
	case ctx.Err() != nil:
		return s.timedOut(ctx)
	case s.proc.killError() != nil:
		return errdefs.Wrap(errdefs.StartFailed, s.proc.killError(), "adapter %s", s.spec.Command.Adapter)
	case byItself:
		exit := s.proc.exit
		e := errdefs.New(errdefs.StartFailed, "adapter %s: the worker ended before it was ready: %s%s", s.spec.Command.Adapter, exit, lastStderrLine(exit))
		e.Exit = &exit
		return e
	default:
		return errdefs.Wrap(errdefs.StartFailed, err, "adapter %s", s.spec.Command.Adapter)
	}
}

// isSpecific reports whether a reason says more than start_failed, which would hide it.
func isSpecific(r errdefs.Reason) bool {
	return r == errdefs.VersionMismatch || r == errdefs.StartFailed || r == errdefs.DiskFull
}

// lastStderrLine is the last line of standard error, which in Python names the exception.
func lastStderrLine(exit errdefs.Exit) string {
	for _, line := range slices.Backward(exit.Stderr) {
		line = strings.TrimSpace(line)
		if line != "" {
			return ": " + line
		}
	}
	return ""
}

// timedOut makes the error of a start whose context has ended. The context's cause says whether
// start_timeout or the caller ended it. The error says what the worker was doing, which shows whether
// more time would help.
func (s *startup) timedOut(ctx context.Context) *errdefs.Error {
	e := errdefs.Wrap(errdefs.StartFailed, context.Cause(ctx), "adapter %s", s.spec.Command.Adapter)
	if tail := s.proc.lastLinesOfStart(); len(tail) > 0 {
		e.Exit = &errdefs.Exit{Code: -1, Signal: "SIGKILL", Stderr: tail}
	}
	if !s.isSurvivor && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		e.Message += s.doing()
		e.Hint = cmp.Or(s.hint(e), "if it needs more time, raise the knob start_timeout")
	}
	return e
}

// hint returns the adapter's advice that matches the worker's last lines or the error's message.
func (s *startup) hint(e *errdefs.Error) string {
	said := append(slices.DeleteFunc(s.proc.log.last(), s.echoesCommand), e.Message)
	for _, h := range s.spec.Command.Hints {
		for _, line := range said {
			if strings.Contains(line, h.Match) {
				return h.Hint
			}
		}
	}
	return ""
}

// echoesCommand reports whether a line only repeats an argument. From Python 3.13 on, a traceback shows the program
// of -c, and with it the messages that it has for other faults.
func (s *startup) echoesCommand(line string) bool {
	return slices.Contains(s.spec.Command.Args, strings.TrimSpace(line))
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
