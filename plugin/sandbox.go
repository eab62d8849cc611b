package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/internal/cells"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/plugin/internal/confined"
	"github.com/snakepit-go/snakepit/plugin/lane"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// sandboxVariable holds the policy, for workers and their forkserver.
const sandboxVariable = "SNAKEPIT_WORKER_SANDBOX"

// Bounds of what an untrusted worker makes the host hold.
const (
	maxUntrustedMessage = 4 << 20 // of gRPC, such as the description; go-plugin takes 2 GiB
	maxUntrustedCalls   = 64      // open calls of host tools
)

// policyOf returns the sandbox of a pool's workers, or nil if the pool has none. It refuses what would open the host to them.
func (l *Launcher) policyOf(spec driver.Spec) (*sandbox.Policy, error) {
	if spec.Settings.Sandbox == "" {
		return nil, nil //nolint:nilnil // no sandbox is no error
	}
	policy, err := sandbox.Parse(spec.Settings.Sandbox)
	if err != nil {
		return nil, fmt.Errorf("the sandbox's policy: %w", err)
	}
	if l.cfg.Debugger != "" && !filepath.IsAbs(l.cfg.Debugger) { // a terminal's socket is offered without being asked for
		return nil, errors.New("a debugger can't reach code in a sandbox; set sandbox=off while you debug")
	}
	closed := []string{l.cfg.Dir, l.cfg.LogDir}
	if l.cfg.Closed != nil {
		closed = slices.Concat(*l.cfg.Closed, closed)
	}
	policy.Closed = slices.DeleteFunc(closed, func(path string) bool { return path == "" })
	for _, path := range policy.Read {
		if err := checkReadable(path, policy); err != nil {
			return nil, fmt.Errorf("sandbox.read can't include %s: %w", path, err)
		}
	}
	return &policy, nil
}

// checkReadable refuses a path that overlaps with the host's own. A deployed folder lies in the data directory,
// and may be read all the same.
func checkReadable(named string, policy sandbox.Policy) error {
	path := realPath(named)
	if workerdir.IsInPrivate(path) {
		return errors.New("it belongs to another worker")
	}
	if isOrIsIn(path, "/proc") || isOrIsIn(path, "/dev") {
		return errors.New("it shows other processes or their memory")
	}
	for _, closed := range policy.Closed {
		closed = realPath(closed)
		isDeployed := slices.ContainsFunc(policy.Code, func(code string) bool {
			return within(realPath(code), closed) && isOrIsIn(path, realPath(code))
		})
		if isOrIsIn(closed, path) || isOrIsIn(path, closed) && !isDeployed {
			return fmt.Errorf("code in the sandbox would read the host's %s", closed)
		}
	}
	return nil
}

func realPath(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return filepath.Clean(path)
}

func isOrIsIn(path, folder string) bool {
	return path == folder || folder == "/" || within(path, folder)
}

// isUntrusted reports whether the process itself runs confined code, so that all it sends may be hostile.
func (p *process) isUntrusted() bool { return p.sandbox != nil && !p.sandbox.Supervised }

// socketFolder is where the worker's sockets are. It's from the handshake, which precedes the adapter's import.
func (p *process) socketFolder() string { return filepath.Dir(p.record().Reattach.Address) }

// dialOptions returns the options of go-plugin's connection.
func (p *process) dialOptions() []grpc.DialOption {
	options := []grpc.DialOption{grpc.WithMaxHeaderListSize(errdefs.MaxHeaderList)}
	if !p.isUntrusted() {
		return options
	}
	return append(options, grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxUntrustedMessage)), grpc.WithStreamInterceptor(onlyTheLane))
}

// onlyTheLane keeps go-plugin from opening its own streams. Its broker keeps an entry and a goroutine for each
// message of a plugin, without bound.
func onlyTheLane(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if method != snakepitv1.Worker_Lane_FullMethodName {
		return nil, status.Error(codes.Unimplemented, "a worker in a sandbox has no stream but its lane")
	}
	return open(ctx, desc, cc, method, opts...)
}

// checkSandbox asks the kernel how the worker's code is confined, and notes that in its description.
func (s *startup) checkSandbox(desc *driver.Description) (err error) {
	policy := s.proc.sandbox
	maps.DeleteFunc(desc.SandboxTargets, func(path, target string) bool {
		return policy == nil || !slices.Contains(policy.Read, path) || len(target) > maxWord
	})
	if policy == nil {
		return nil
	}
	desc.Sandbox, err = confined.Level(desc.Process.PID, *policy)
	if err != nil {
		return fmt.Errorf("sandbox: %w", err)
	}
	if s.proc.isUntrusted() {
		desc.BufferScope = "" // it can fetch no buffer of Put, so it gets copies
	}
	return nil
}

// checkLaneAddress keeps an untrusted worker from leading the host through a link. It can make none beside its sockets.
func (s *startup) checkLaneAddress(address string) error {
	isBesideTheOthers := address == filepath.Join(s.proc.socketFolder(), filepath.Base(address))
	if s.proc.isUntrusted() && !isBesideTheOthers {
		return fmt.Errorf("attach: the socket %q isn't in the worker's folder", clean(address, maxWord))
	}
	return nil
}

// distrust bounds what a worker's calls of host tools make the host hold, and what its errors may claim.
func distrust(cfg *lane.Config) {
	cfg.Untrusted = true
	cfg.Limits.MaxCalls = maxUntrustedCalls
	cfg.MaxInbound = 2 * cmp.Or(cfg.Limits.MaxPayload, defaults.MaxPayload)
}

// startWatchdog holds a worker in a sandbox to its totals from before its adapter is imported. The watchdog ends with
// the process, when that is left to the next host, or by stop.
func (s *startup) startWatchdog(ctx context.Context) (stop func()) {
	p := s.proc
	if p.sandbox == nil {
		return func() {}
	}
	private := workerdir.PrivateOf(s.dir)
	s.watchdog = confined.NewWatchdog(confined.Config{
		Worker: func() proc.ID {
			id := p.identity()
			return proc.ID{PID: id.PID, Start: id.StartTime}
		},
		Census: &p.l.census, Room: p.l.room, Private: string(private), Sockets: s.dir,
		Totals: confined.TotalsOf(*p.sandbox, s.spec.Settings.SharedMemory), Supervised: p.sandbox.Supervised,
		OnRollback: func(excess error) {
			p.logAsync(hclog.Warn, "the processes of a cell are killed", "why", excess)
			_ = private.NoteKill(excess) // on a full disk the cell learns only of the signal
		},
	})
	lifetime, end := p.lifetime(ctx)
	p.l.wg.Go(func() {
		if excess := s.watchdog.Run(lifetime); excess != nil {
			p.kill(excess)
		}
	})
	return end
}

// lifetime returns a context that ends with the process, or when that is left to the next host.
func (p *process) lifetime(ctx context.Context) (context.Context, context.CancelFunc) {
	lifetime, end := context.WithCancel(context.WithoutCancel(ctx))
	p.l.wg.Go(func() {
		defer end()
		_ = p.Wait(lifetime) // it fails only after end
	})
	return lifetime, end
}

// guard starts to count the CPU time of a worker in a sandbox, and gives it its way to the store of checkpoints.
func (w *worker) guard(ctx context.Context) error {
	p := w.proc
	if w.watchdog != nil {
		w.watchdog.NoteCall()
	}
	if !p.isUntrusted() {
		return nil
	}
	link, err := dialStoreLink(ctx, p)
	if err != nil {
		return err
	}
	lifetime, end := p.lifetime(ctx)
	p.l.wg.Go(func() {
		defer end()
		link.run(lifetime)
	})
	return nil
}

// beginConfinedCall renews the limits that hold for one call.
func (w *worker) beginConfinedCall(ctx context.Context, req *lane.Request) {
	w.watchdog.NoteCall()
	if w.proc.sandbox.Supervised {
		whenOver(req, w.watchdog.WatchRoom())
	}
	// What a checkpoint takes depends on all earlier calls, and a worker that is ended for it would lose them.
	isCheckpoint := req.Tool == checkpoint.SaveTool || req.Tool == checkpoint.LoadTool
	isUnmeteredCell := w.proc.sandbox.Supervised && req.Tool == cells.Tool && req.Metadata[cells.UnmeteredKey] != ""
	if isCheckpoint || isUnmeteredCell {
		w.excuse(ctx, req)
	}
	w.proc.log.allowance.renew()
	if w.proc.isUntrusted() {
		req.InPlace = false // the worker could change the result while the host decodes it, or afterwards
	}
}

// excuse lets a request use the CPU until it's over, or until the host gives it up.
func (w *worker) excuse(ctx context.Context, req *lane.Request) {
	end := sync.OnceFunc(w.watchdog.Excuse())
	var stop func() bool
	if req.Deadline.IsZero() {
		stop = context.AfterFunc(ctx, end)
	} else { // a load outlasts the call that has needed it
		stop = time.AfterFunc(time.Until(req.Deadline), end).Stop
	}
	whenOver(req, func() {
		stop()
		end()
	})
}

// whenOver has f called when a request is over. f must be brief.
func whenOver(req *lane.Request, f func()) {
	over := req.Over
	req.Over = func() {
		f()
		if over != nil {
			over()
		}
	}
}
