package pool

import (
	"context"
	"reflect"
	"slices"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// Change is the outcome of a pool's new configuration.
type Change struct {
	Pool    string
	Changed []string // the fields of Config that differ and hold now, in their order
	Reload  bool     // the workers were replaced, since their command or settings changed
	Refused []string // changes that need a restart of the host, in words
	Err     error    // why not all workers could be replaced; the others serve on
	Warning string   // names the sessions that lose calls with their workers; empty: none does
}

// Reconfigure gives the pool a new configuration, and replaces its workers if their
// command or settings changed.
//
// If that fails or is cut short, the old command and settings are restored. Otherwise a
// seat would launch the faulty command after the next death, and a second attempt would
// find no difference to roll out.
func (p *Pool) Reconfigure(ctx context.Context, stopped <-chan struct{}, cfg *Config) (Change, error) {
	old := p.Config()
	c := Change{Pool: p.name, Changed: differing(*old, *cfg), Reload: outdates(old, cfg)}
	if len(c.Changed) == 0 {
		return c, nil
	}
	p.reconfiguring.Store(true)
	defer p.wakeReconciler()
	defer p.reconfiguring.Store(false)
	if err := p.do(ctx, stopped, func(_ context.Context, rec *reconciler) { rec.configure(cfg) }); err != nil {
		return c, err
	}
	p.log.Info("pool reconfigured", "changed", c.Changed)
	if !c.Reload {
		return c, nil
	}
	c.Err = p.runReload(ctx, stopped, &reload{isUndone: true}, nil)
	if c.Err == nil {
		return c, nil
	}
	former := cfg.WithWorkersOf(*old)
	return c, p.do(context.WithoutCancel(ctx), stopped, func(_ context.Context, rec *reconciler) {
		rec.configure(&former)
		if former.Settings.PerSession || former.Settings.Sandbox != "" {
			rec.retireOutdated()
		}
	})
}

// Unseated lists the workers that have lost their seats, and haven't ended yet. Reconfigure leaves such workers
// behind: those beyond a smaller size, and the outdated workers of single sessions. Unseated blocks until the
// reconciler has acted on the last Reconfigure, and returns nil if ctx or the pool ends first.
func (p *Pool) Unseated(ctx context.Context, stopped <-chan struct{}) (members []*Member) {
	_ = p.do(ctx, stopped, func(context.Context, *reconciler) {}) // The reconciler makes a pass after each request.
	_ = p.do(ctx, stopped, func(_ context.Context, rec *reconciler) {
		p.mu.Lock()
		defer p.mu.Unlock()
		seated := map[*Member]bool{}
		for _, s := range slices.Concat(rec.seats, rec.adopted, rec.claimed) {
			seated[s.member] = true
		}
		members = slices.DeleteFunc(slices.Clone(p.members), func(m *Member) bool { return seated[m] })
	})
	return members
}

// WithWorkersOf returns the configuration with the command and the settings of was. If those isolate workers
// in another way, it also has the fields of was that belong to that way.
func (p Config) WithWorkersOf(was Config) Config {
	if p.Settings.PerSession != was.Settings.PerSession {
		p.SessionWorkers, p.Scale, p.Prefetch, p.AutoPrefetch = was.SessionWorkers, was.Scale, was.Prefetch, was.AutoPrefetch
	}
	if p.Settings.Sandbox != was.Settings.Sandbox {
		p.HostTools, p.DefaultCPUTime = was.HostTools, was.DefaultCPUTime
	}
	p.Command, p.Settings, p.Interpreter = was.Command, was.Settings, was.Interpreter
	return p
}

// retireOutdated ends the workers of a change that was undone. They may isolate less than the pool promises.
func (rec *reconciler) retireOutdated() {
	for _, s := range slices.Clone(rec.seats) {
		if m := rec.workerIn(s); m != nil && !s.retired && rec.pool.isOutdated(m) {
			rec.retire(s)
		}
	}
}

// differing names the fields in which two configurations differ.
func differing(a, b Config) (names []string) {
	x, y := reflect.ValueOf(a), reflect.ValueOf(b)
	for i := range x.NumField() {
		if !reflect.DeepEqual(x.Field(i).Interface(), y.Field(i).Interface()) {
			names = append(names, x.Type().Field(i).Name)
		}
	}
	return names
}

// outdates reports whether workers of the old configuration must be replaced. How long a
// stop may take concerns the host alone, so a change of it replaces none.
func outdates(old, cfg *Config) bool {
	settings, command := old.Settings, old.Command
	settings.StopTimeout = cfg.Settings.StopTimeout
	command.Sources, command.Hints = cfg.Command.Sources, cfg.Command.Hints
	return !reflect.DeepEqual(command, cfg.Command) || !reflect.DeepEqual(settings, cfg.Settings)
}

// configure makes cfg the pool's configuration.
func (rec *reconciler) configure(cfg *Config) {
	p := rec.pool
	was := p.conf.Swap(cfg)
	rec.load.settling = true // the observed load was that of another configuration
	p.mu.Lock()
	by := cfg.fitted(p.want) - p.want
	if was.Recycle != cfg.Recycle {
		for _, m := range p.members {
			m.setAge(cfg.Recycle)
		}
	}
	var out replies
	if was.Settings.PerSession != cfg.Settings.PerSession { // Other workers take strangers now.
		for _, m := range p.members {
			p.grantWaiting(m, &out)
		}
	}
	p.mu.Unlock()
	out.send()
	switch {
	case by > 0:
		p.resize(by, poolstatus.EventPoolGrown)
	case by < 0:
		p.resize(by, poolstatus.EventPoolShrunk)
	}
}
