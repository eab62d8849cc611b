package plugin

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync/atomic"
	"syscall"

	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// expiredLease is the deadline of a lease that ended long ago.
const expiredLease = 1

// takeOver implements spawner.
func (s *shims) takeOver(ctx context.Context, e DeadHost) ([]foreignShim, error) {
	sockets, err := socketsIn(e.Dir)
	if err != nil {
		return nil, err
	}
	var all []foreignShim
	var taken error // the error of a shim that was adopted already, perhaps after an earlier death of the host
	for _, socket := range sockets {
		p, err := s.takeOverShim(ctx, socket, e)
		if attached, ok := errors.AsType[*shim.AttachedError](err); ok && attached.Heir {
			taken = err
			continue
		}
		if err != nil {
			for _, other := range all {
				other.release()
			}
			return nil, err
		}
		if p != nil {
			all = append(all, p.foreignShim())
		}
	}
	if len(all) == 0 {
		return nil, taken
	}
	return all, nil
}

// takeOverShim takes over one shim. It returns nil if no shim listens on the socket any more.
func (s *shims) takeOverShim(ctx context.Context, socket string, e DeadHost) (*takeover, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	settings := s.cfg.Settings
	settings.Deadline = expiredLease
	c, err := shim.AttachAdopter(socket, e.Instance, settings)
	var attached *shim.AttachedError
	switch {
	case errors.As(err, &attached):
		return nil, errdefs.Wrap(errdefs.Exists, err, "the workers in %s belong to a live host", e.Dir)
	case errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist):
		return nil, nil //nolint:nilnil // there's no shim, and that's no error
	case err != nil:
		return nil, errdefs.Wrap(errdefs.WorkerNotFound, err, "connect to the shim that keeps the workers in %s", e.Dir)
	}
	p := &takeover{s: s, c: c, gone: make(chan struct{})}
	if !p.startWatch() {
		_ = c.Detach(s.cfg.Grace) // it may have ended
		_ = c.Run()               // as above
		return nil, errStopped()
	}
	return p, nil
}

// takeover is the shim of a dead host, connected to this host.
type takeover struct {
	s    *shims
	c    *shim.Client
	gone chan struct{} // closed when Client.Run has returned: the pair has ended, or this host has detached from it
}

// foreignShim arranges for the shim and its guard to end with their last worker. That pair forks
// nothing new, and otherwise each crash of the other host would leave one more pair behind.
func (p *takeover) foreignShim() foreignShim {
	var left atomic.Int64
	found := foundBy(p.c, func() {
		if left.Add(-1) == 0 {
			_ = p.c.End() // it's queued; the pair may have ended
		}
	})
	left.Store(int64(len(found)))
	return foreignShim{found: found, keep: p.keep, end: p.end, release: p.release}
}

// startWatch starts the goroutine that watches the shim. It reports false if the host has stopped.
func (p *takeover) startWatch() bool {
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	if p.s.closed {
		return false
	}
	p.s.undecided = append(p.s.undecided, p.c)
	p.s.watches.Go(func() {
		defer close(p.gone)
		p.s.watch(p.c, func() error { return awaitGuard(p.c.Guard()) })
	})
	return true
}

// keep makes the shim and its guard one of this host's live pairs. The shim's workers get this host's
// lease, under which frozen workers go on.
func (p *takeover) keep(ctx context.Context) error {
	err := p.makeLive()
	if err == nil {
		err = p.c.Settle(ctx)
	}
	if errors.Is(err, shim.ErrGone) {
		return errdefs.Wrap(errdefs.WorkerNotFound, err, "the shim, which is the workers' parent process, died while they were adopted")
	}
	return err
}

// makeLive sends the lease while it holds mu, so that a newer deadline can't be overtaken by an older
// deadline.
func (p *takeover) makeLive() error {
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	isThisClient := func(other *shim.Client) bool { return other == p.c }
	switch {
	case p.s.closed:
		return errStopped()
	case !slices.ContainsFunc(p.s.undecided, isThisClient):
		return shim.ErrGone
	}
	p.s.undecided = slices.DeleteFunc(p.s.undecided, isThisClient)
	p.s.live = append(p.s.live, p.c)
	return p.c.SetLease(p.s.deadline) // it's queued
}

func (p *takeover) end() {
	_ = p.c.End() // it may have ended
	<-p.gone
}

func (p *takeover) release() {
	_ = p.c.Detach(p.s.cfg.Grace) // as above
	<-p.gone
}
