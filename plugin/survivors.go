package plugin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"github.com/hashicorp/go-plugin/runner"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// reattachTimeout is how long a survivor may take to answer.
const reattachTimeout = 10 * time.Second

// survivor is a worker of an earlier host that can be reattached.
type survivor struct {
	rec         ledger.Record
	frozen      bool
	adopt       func(p *process) child // p gets its output and its end from then on
	incarnation uint64                 // the last incarnation that attached to it, if that's known
	foreign     bool                   // it was another host's
}

func (s *survivor) survivor(id driver.WorkerID) driver.Survivor {
	return driver.Survivor{Worker: id, Pool: s.rec.Pool, Frozen: s.frozen}
}

// Recover finds the workers of an earlier host of this instance. The workers that can be reattached
// become [Launcher.Survivors]. All other processes that verifiably belong to this instance are ended.
// It's called once, before Run, and blocks until that is done. It fails with exists when the earlier
// host still lives.
func (l *Launcher) Recover(ctx context.Context) error {
	recorded, err := l.recorded()
	if err != nil {
		return err
	}
	found, theirs, err := l.spawner.recover(ctx)
	if err != nil {
		return err
	}
	var ending sync.WaitGroup
	defer ending.Wait()
	for _, f := range found {
		known, ok := recorded[f.rec.Worker]
		inLedger := ok && known.Token == f.rec.Token
		if inLedger {
			f.rec = known
		}
		rec := f.rec
		delete(recorded, rec.Worker)
		if isForkserver(rec.Worker) { // each host starts its own forkservers, and what this forkserver imported may be out of date
			ending.Go(f.end)
			recorded[rec.Worker] = rec
			continue
		}
		if why := f.unusable(); why != "" {
			l.log(rec.Worker).Warn("a worker of the last host is ended", "why", why, "pid", f.id.PID)
			ending.Go(f.end)
			recorded[rec.Worker] = rec
			continue
		}
		if !inLedger {
			if err := l.records.restore(rec); err != nil {
				return err // no worker may be kept without a record
			}
		}
		l.survivors[rec.Worker] = &survivor{rec: rec, frozen: f.frozen, adopt: f.adopt, incarnation: f.incarnation}
		l.gpus.assign(rec)
	}
	ending.Wait()
	return l.tidy(recorded, theirs)
}

// foundProcess is a process that a shim of an earlier host has listed, with the shim's note
// about it.
type foundProcess struct {
	rec         ledger.Record
	id          driver.Process
	dead        func() bool // whether it has ended meanwhile
	frozen      bool        // since the last lease ended
	incarnation uint64      // the last incarnation that attached to it, if that's known
	adopt       func(p *process) child
	end         func() // blocks until the process is gone, or can't be killed
}

// unusable says why a process can't be reattached. It returns "" if the process can be.
func (f foundProcess) unusable() string {
	rec := f.rec
	switch {
	case f.dead():
		return "it has died"
	case rec.Reattach.Address == "":
		return "its start wasn't finished"
	case rec.Reattach.AppVersion != protocolVersion || rec.Reattach.ProtocolVersion != coreVersion:
		return fmt.Sprintf("it speaks version %d", rec.Reattach.AppVersion)
	case rec.Process.Process != f.id || rec.Process.Boot != proc.BootID():
		return fmt.Sprintf("it was recorded as process %d", rec.Process.PID)
	}
	return ""
}

func (l *Launcher) recorded() (map[driver.WorkerID]ledger.Record, error) {
	all := map[driver.WorkerID]ledger.Record{}
	if l.cfg.Ledger == nil {
		return all, nil
	}
	records, err := l.cfg.Ledger.Records()
	for _, r := range records {
		if r.Err != nil {
			l.log(r.Worker).Warn("a record in the ledger can't be read; its process is looked for by its token", "err", r.Err)
		}
		all[r.Worker] = r
	}
	return all, err
}

// tidy ends every process that carries a token of this instance and is neither a survivor nor
// another host's by now. Then it erases the records and folders of the dead.
func (l *Launcher) tidy(dead map[driver.WorkerID]ledger.Record, theirs []ledger.Record) error {
	keep, folders := map[string]bool{}, map[string]bool{}
	for _, s := range l.survivors {
		keep[s.rec.Token] = true
		folders[filepath.Base(s.rec.Dir)] = true
	}
	var errs []error
	for _, t := range theirs {
		keep[t.Token] = true
		folders[filepath.Base(t.Dir)] = true
		if rec := dead[t.Worker]; rec.Token == t.Token { // the other host has a record of its own
			folders[filepath.Base(rec.Dir)] = true
			errs = append(errs, l.records.erase(t.Worker))
			delete(dead, t.Worker)
		}
	}
	workers := map[string]driver.WorkerID{}
	for id, rec := range dead {
		workers[rec.Token] = id
	}
	for _, o := range sweep(tokensOf(l.cfg.Instance, keep), alsoBelowShims) {
		l.logOrphan(workers[o.Token], o)
	}
	var foreign []ledger.Record
	for id, rec := range dead {
		if l.isForeign(rec) {
			foreign = append(foreign, rec)
		}
		startedInThisBoot := rec.Process.Boot == proc.BootID() && rec.Process.PID > 0
		if startedInThisBoot && isTokenOf(rec.Token, l.cfg.Instance) {
			proc.Kill(proc.ID{PID: rec.Process.PID, Start: rec.Process.StartTime})
		}
		if within(rec.Dir, l.cfg.Dir) {
			errs = append(errs, workerdir.Remove(rec.Dir))
		}
		errs = append(errs, l.records.erase(id))
	}
	errs = append(errs, l.tidyForeign(foreign))
	errs = append(errs, l.tidyFolders(folders))
	return errors.Join(errs...)
}

// logOrphan logs what became of a process that a sweep has found. worker is empty when no record
// has its token. The token isn't logged: it's a secret.
func (l *Launcher) logOrphan(worker driver.WorkerID, o Orphan) {
	log := l.cfg.Logger.Named("worker")
	if worker != "" {
		log = l.log(worker)
	}
	if o.Alive {
		log.Warn("a process that a dead host left behind couldn't be ended", "pid", o.PID, "command", o.Command)
		return
	}
	log.Warn("a process that a dead host left behind was ended", "pid", o.PID, "command", o.Command)
}

// tidyFolders removes the folders of workers that are gone. Some have no record: the ledger
// may have been torn, or the host killed before its first write.
func (l *Launcher) tidyFolders(keep map[string]bool) error {
	entries, err := os.ReadDir(l.cfg.Dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		if e.IsDir() && isWorkerDir(e.Name()) && !keep[e.Name()] {
			errs = append(errs, workerdir.Remove(filepath.Join(l.cfg.Dir, e.Name())))
		}
	}
	return errors.Join(errs...)
}

func within(path, dir string) bool {
	return strings.HasPrefix(filepath.Clean(path), filepath.Clean(dir)+string(filepath.Separator))
}

func (l *Launcher) log(id driver.WorkerID) hclog.Logger {
	return l.cfg.Logger.Named("worker").With("worker", string(id))
}

// Survivors implements driver.Reattacher.
func (l *Launcher) Survivors() []driver.Survivor {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []driver.Survivor
	for _, id := range slices.Sorted(maps.Keys(l.survivors)) {
		out = append(out, l.survivors[id].survivor(id))
	}
	return out
}

func (l *Launcher) takeSurvivor(id driver.WorkerID) *survivor {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.survivors[id]
	delete(l.survivors, id)
	return s
}

// Forsake implements driver.Reattacher.
func (l *Launcher) Forsake(id driver.WorkerID) {
	s := l.takeSurvivor(id)
	if s == nil {
		return
	}
	l.records.losses.note(time.Now()) // LastLoss may be asked before the process is reaped
	p := l.attached(driver.Spec{Worker: id}, s, nil)
	p.Signal(sigKill)
	l.wg.Go(func() {
		<-p.exited
		_ = workerdir.Remove(s.rec.Dir) // nothing needs the sockets, stacks and work/ of a dead process
	})
}

// attached makes the process that stands for a survivor, and gives it the survivor's output and end.
func (l *Launcher) attached(spec driver.Spec, s *survivor, policy *sandbox.Policy) *process {
	id := spec.Worker
	log := l.newWorkerLog(id)
	p := newProcess(id, &exec.Cmd{Path: string(id)}, log, l)
	p.token = s.rec.Token
	p.base = s.rec
	p.setLimits(spec, policy)
	p.foreign = s.foreign
	p.handshake = &handshake{
		core: s.rec.Reattach.ProtocolVersion, app: s.rec.Reattach.AppVersion, network: s.rec.Reattach.Network, addr: s.rec.Reattach.Address,
	}
	p.logOutput()
	p.setChild(s.adopt(p))
	return p
}

// Reattach implements driver.Reattacher.
func (l *Launcher) Reattach(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	where := errdefs.Where{Pool: spec.Pool, Worker: string(spec.Worker)}
	policy, err := l.policyOf(spec)
	if err != nil {
		l.Forsake(spec.Worker)
		return nil, errdefs.Wrap(errdefs.StartFailed, err, "adapter %s", spec.Command.Adapter).At(where)
	}
	sv := l.takeSurvivor(spec.Worker)
	if sv == nil {
		return nil, errdefs.New(errdefs.WorkerNotFound, "the previous host left no such worker to reattach").At(where)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, reattachTimeout, fmt.Errorf("the worker didn't answer within %s", reattachTimeout))
	defer cancel()
	s := &startup{
		l: l, spec: spec, dir: sv.rec.Dir, logger: l.log(spec.Worker), lastIncarnation: sv.incarnation, isSurvivor: true,
		proc: l.attached(spec, sv, policy),
	}
	w, err := s.reattach(ctx, sv.rec, serve)
	if err != nil {
		byItself := isClosed(s.proc.exited)
		s.proc.Signal(sigKill)
		s.discard()
		return nil, s.explain(ctx, err, byItself).At(where)
	}
	return w, nil
}

// outdatedError refuses a survivor as its operator has intended, so the pool logs no warning.
type outdatedError struct{}

func (outdatedError) Error() string {
	return "the worker was started by another command, or with other knobs"
}

func (outdatedError) IsOutdated() bool { return true }

func (s *startup) reattach(ctx context.Context, rec ledger.Record, serve driver.ToolServer) (driver.Worker, error) {
	if rec.Fingerprint != adaptercode.Digest(s.spec) {
		return nil, outdatedError{}
	}
	addr, err := rec.Reattach.Addr()
	if err != nil {
		return nil, err
	}
	if err := s.verifyPeer(ctx, addr); err != nil {
		return nil, err
	}
	s.plugin = goplugin.NewClient(&goplugin.ClientConfig{
		HandshakeConfig:  goplugin.HandshakeConfig{MagicCookieKey: cookieKey, MagicCookieValue: cookieValue},
		Plugins:          goplugin.PluginSet{pluginName: workerPlugin{}},
		AllowedProtocols: []goplugin.Protocol{goplugin.ProtocolGRPC},
		Reattach: &goplugin.ReattachConfig{
			Protocol: goplugin.ProtocolGRPC, ProtocolVersion: rec.Reattach.AppVersion, Addr: addr, Pid: rec.Process.PID,
			ReattachFunc: func() (runner.AttachedRunner, error) { return s.proc, nil },
		},
		SyncStdout:      stdioWriter{s.proc},
		SyncStderr:      stdioWriter{s.proc},
		GRPCDialOptions: s.proc.dialOptions(),
		Logger:          hclog.NewNullLogger(),
	})
	return s.start(ctx, serve)
}

// verifyPeer makes sure that the process that listens at addr is the worker.
func (s *startup) verifyPeer(ctx context.Context, addr net.Addr) error {
	conn, err := (&net.Dialer{}).DialContext(ctx, addr.Network(), addr.String())
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // nothing was written
	unix, ok := conn.(*net.UnixConn)
	if !ok {
		return nil // a loopback connection has no peer to verify, so the answer to Describe has to suffice
	}
	return verifyListener(unix, s.proc.identity().PID)
}
