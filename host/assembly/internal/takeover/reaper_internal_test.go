//go:build linux

package takeover

import (
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/plugin"
)

// instanceFile is the file in which a run folder names its instance.
const instanceFile = "instance"

// instanceOf reads the instance of a run folder; empty: the folder is gone.
func instanceOf(dir string) string {
	text, _ := os.ReadFile(filepath.Join(dir, instanceFile))
	return strings.TrimSpace(string(text))
}

// runFolders lists the folders below base, also the hidden ones.
func runFolders(base string) []string {
	all, _ := filepath.Glob(filepath.Join(base, "*"))
	return all
}

// fakeRegistry is what a registry tells of the nodes on a machine.
type fakeRegistry struct {
	members []fsm.Member
	moved   []fsm.MovedSession
	looks   int // at what was moved; then the first one moves

	mu         sync.Mutex // guards the fields below
	unverified []driver.ProcessRecord
	released   []driver.WorkerID
}

func (r *fakeRegistry) ID() string { return "me" }

func (r *fakeRegistry) Self() (driver.Owner, bool) {
	return driver.Owner{Node: "me", Incarnation: 9}, true
}

func (r *fakeRegistry) Members() []fsm.Member { return r.members }

func (r *fakeRegistry) Unverified(on driver.MachineID) (all []driver.ProcessRecord) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.unverified {
		if p.Machine.Same(on) {
			all = append(all, p)
		}
	}
	return all
}

func (r *fakeRegistry) Processes(context.Context) ([]driver.ProcessRecord, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.unverified), nil
}

func (r *fakeRegistry) Moved(driver.Owner) []fsm.MovedSession {
	r.looks--
	if r.looks == 0 {
		r.moved[0].Owner, _ = r.Self()
	}
	return r.moved
}

func (r *fakeRegistry) ReleaseProcess(_ context.Context, worker driver.WorkerID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if worker == "refused" {
		return errors.New("no majority")
	}
	r.released = append(r.released, worker)
	r.unverified = slices.DeleteFunc(r.unverified, func(p driver.ProcessRecord) bool { return p.Worker == worker })
	return nil
}

// machineFixture is a machine with a live node, whose reaper is tested, and a dead one.
type machineFixture struct {
	*Reaper

	registry *fakeRegistry
	dead     fsm.Member
	run      string // the dead one's folder
	instance string
}

func newMachineFixture(t *testing.T) *machineFixture {
	t.Helper()
	base, err := os.MkdirTemp("", "sp") //nolint:usetesting // t.TempDir is open to others
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(base) })
	here := driver.MachineID{Machine: "here", Boot: proc.BootID(), PIDNamespace: proc.PIDNamespace()}
	s := &machineFixture{
		registry: &fakeRegistry{}, instance: plugin.NewInstance(), run: filepath.Join(base, "0000dead"),
		dead: fsm.Member{ID: "dead", Incarnation: 4, Status: fsm.StatusDown, Machine: here, Process: goneProcess(t)},
	}
	s.registry.members = []fsm.Member{s.dead, {ID: "me", Incarnation: 9, Status: fsm.StatusUp, Machine: here}}
	s.Reaper = &Reaper{Registry: s.registry, Machine: here, Bases: []string{base}, Log: hclog.NewNullLogger()}
	s.folder(t, s.run, s.dead.Process.PID, s.instance)
	return s
}

// folder makes a run folder.
func (s *machineFixture) folder(t *testing.T, dir string, pid int, instance string) {
	t.Helper()
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{discover.LockFile: strconv.Itoa(pid), instanceFile: instance, shim.LockFile: ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// change changes what the registry has of the dead node.
func (s *machineFixture) change(f func(m *fsm.Member)) { f(&s.registry.members[0]) }

// record has the registry know a process as a worker of the dead node.
func (s *machineFixture) record(worker driver.WorkerID, p driver.Process) {
	s.registry.unverified = append(s.registry.unverified, driver.ProcessRecord{
		Worker: worker, Process: p, Machine: s.Machine, Owner: driver.Owner{Node: "dead", Incarnation: 4}, Unverified: true,
	})
}

// goneProcess is a process that has ended.
func goneProcess(t *testing.T) driver.Process {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sleep", "600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	id := processOf(t, cmd)
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	return id
}

func processOf(t *testing.T, cmd *exec.Cmd) driver.Process {
	t.Helper()
	id, err := proc.Identify(cmd.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	return driver.Process{PID: id.PID, StartTime: id.Start}
}

// sleeper is a process of an instance; empty: of none. It's killed with the test.
func sleeper(t *testing.T, instance string) driver.Process {
	t.Helper()
	return startWith(t, exec.CommandContext(t.Context(), "sleep", "600"), instance)
}

func startWith(t *testing.T, cmd *exec.Cmd, instance string) driver.Process {
	t.Helper()
	if instance != "" {
		cmd.Env = append(os.Environ(), "SNAKEPIT_WORKER_TOKEN="+instance+"0123456789abcdef")
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	id := processOf(t, cmd)
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	})
	return id
}

func isAlive(p driver.Process) bool { return !proc.Gone(identityOf(p)) }

// holdLock locks a file until the test's end.
func holdLock(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	if err := files.TryLock(f); err != nil {
		t.Fatal(err)
	}
}

func TestNeighbourEndsWhatADeadNodeLeftAndNobodyElse(t *testing.T) {
	t.Parallel()
	s := newMachineFixture(t)
	other := plugin.NewInstance()
	s.folder(t, filepath.Join(s.Bases[0], "0000a11e"), os.Getpid(), other)
	ours, wiped := sleeper(t, s.instance), sleeper(t, "")
	stranger, neighbour := sleeper(t, ""), sleeper(t, other)
	s.record("w-1", goneProcess(t))
	s.record("w-2", wiped)
	s.record("w-3", driver.Process{PID: stranger.PID, StartTime: stranger.StartTime + 1}) // its pid was used again
	s.reap(t.Context())
	if isAlive(ours) || isAlive(wiped) || !isAlive(stranger) || !isAlive(neighbour) {
		t.Errorf("alive: %v with its token, %v by its record, %v a stranger, %v another host's", isAlive(ours), isAlive(wiped), isAlive(stranger), isAlive(neighbour))
	}
	if want := []driver.WorkerID{"w-1", "w-2", "w-3"}; !slices.Equal(s.registry.released, want) {
		t.Errorf("released %v, want %v", s.registry.released, want)
	}
	if left := runFolders(s.Bases[0]); !slices.Equal(left, []string{filepath.Join(s.Bases[0], "0000a11e")}) {
		t.Errorf("folders left: %v", left)
	}
}

func TestManyNeighboursMayCleanAtOnce(t *testing.T) {
	t.Parallel()
	s := newMachineFixture(t)
	var orphans []driver.Process
	for i := range 4 {
		orphans = append(orphans, sleeper(t, s.instance))
		s.record(driver.WorkerID("w-"+strconv.Itoa(i)), orphans[i])
	}
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() { s.reap(t.Context()) })
	}
	all.Wait()
	for _, p := range orphans {
		if isAlive(p) {
			t.Errorf("process %d lives", p.PID)
		}
	}
	if n := len(s.registry.unverified); n > 0 {
		t.Errorf("%d are unverified", n)
	}
	if left := runFolders(s.Bases[0]); len(left) > 0 {
		t.Errorf("folders left: %v", left)
	}
}

// TestNeighbourTouchesNothingOfWhomIsNotVerifiablyDead has a node that is down in the
// registry, and in each case something that speaks for its being alive, or elsewhere.
func TestNeighbourTouchesNothingOfWhomIsNotVerifiablyDead(t *testing.T) {
	t.Parallel()
	for name, alive := range map[string]func(t *testing.T, s *machineFixture){
		"its process lives": func(t *testing.T, s *machineFixture) {
			t.Helper()
			s.change(func(m *fsm.Member) { m.Process = sleeper(t, "") })
		},
		"its process isn't known": func(_ *testing.T, s *machineFixture) {
			s.change(func(m *fsm.Member) { m.Process = driver.Process{} })
		},
		"it's another machine": func(_ *testing.T, s *machineFixture) {
			s.change(func(m *fsm.Member) { m.Machine.Machine = "there" })
		},
		"it's another PID namespace": func(_ *testing.T, s *machineFixture) {
			s.change(func(m *fsm.Member) { m.Machine.PIDNamespace = "pid:[1]" })
		},
		"it was another boot": func(_ *testing.T, s *machineFixture) { s.change(func(m *fsm.Member) { m.Machine.Boot = "before" }) },
		"it's up": func(_ *testing.T, s *machineFixture) {
			s.change(func(m *fsm.Member) { m.Status = fsm.StatusUp })
		},
		"it's about to be back": func(_ *testing.T, s *machineFixture) {
			s.change(func(m *fsm.Member) { m.Status = fsm.StatusPausing })
		},
		"it's this very node": func(_ *testing.T, s *machineFixture) { s.change(func(m *fsm.Member) { m.ID = "me" }) },
		"its next start is on its way": func(t *testing.T, s *machineFixture) {
			t.Helper()
			holdLock(t, filepath.Join(s.run, discover.LockFile))
		},
		"its shim waits for another host": func(t *testing.T, s *machineFixture) { t.Helper(); holdLock(t, filepath.Join(s.run, shim.LockFile)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newMachineFixture(t)
			ours := sleeper(t, s.instance)
			alive(t, s)
			s.reap(t.Context())
			if !isAlive(ours) {
				t.Error("its process was ended")
			}
			if len(runFolders(s.Bases[0])) != 1 || instanceOf(s.run) != s.instance {
				t.Error("its folder was touched")
			}
		})
	}
}

func TestNeighbourSparesARecordedProcessThatAShimKeepsOrWhoseHostLives(t *testing.T) {
	t.Parallel()
	s := newMachineFixture(t)
	keeper := exec.CommandContext(t.Context(), "sh", "-c", "sleep 600 & echo $!; wait")
	keeper.Args[0] = "snakepit-shim"
	out, err := keeper.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	startWith(t, keeper, "")
	text := make([]byte, 20)
	n, err := out.Read(text)
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(string(text[:n-1]))
	if err != nil {
		t.Fatal(err)
	}
	id, err := proc.Identify(pid)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { proc.Kill(id) })
	kept := driver.Process{PID: id.PID, StartTime: id.Start}
	s.record("kept", kept)
	s.reap(t.Context())
	if !isAlive(kept) || len(s.registry.released) > 0 {
		t.Errorf("what a shim keeps: alive %v, released %v", isAlive(kept), s.registry.released)
	}

	s = newMachineFixture(t)
	worker := sleeper(t, "")
	s.record("w", worker)
	s.record("gone", goneProcess(t))
	s.change(func(m *fsm.Member) { m.Process = sleeper(t, "") }) // it hangs, and was given up
	s.reap(t.Context())
	if want := []driver.WorkerID{"gone"}; !isAlive(worker) || !slices.Equal(s.registry.released, want) {
		t.Errorf("of a host that lives: alive %v, released %v", isAlive(worker), s.registry.released)
	}
}

func TestRegistryIsToldAgainOfWhatItDidNotHear(t *testing.T) {
	t.Parallel()
	s := newMachineFixture(t)
	s.record("refused", goneProcess(t))
	s.reap(t.Context())
	if len(s.registry.unverified) != 1 {
		t.Fatal("it's verified by nobody")
	}
	s.registry.unverified[0].Worker = "w"
	s.reap(t.Context())
	if want := []driver.WorkerID{"w"}; !slices.Equal(s.registry.released, want) {
		t.Errorf("released %v", s.registry.released)
	}
}

// deadOwner is the dead node of a machineFixture as an owner.
func deadOwner() driver.Owner { return driver.Owner{Node: "dead", Incarnation: 4} }

func TestEstateIsThatOfTheDeadOwnerAlone(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func(t *testing.T, s *machineFixture)
		from   driver.Owner
		want   string
	}{
		"it is there":             {func(*testing.T, *machineFixture) {}, deadOwner(), ""},
		"an earlier registration": {func(*testing.T, *machineFixture) {}, driver.Owner{Node: "dead", Incarnation: 3}, "it has been started again"},
		"this node's last start":  {func(*testing.T, *machineFixture) {}, driver.Owner{Node: "me", Incarnation: 9}, "it was this node's last start"},
		"nobody":                  {func(*testing.T, *machineFixture) {}, driver.Owner{Node: "who", Incarnation: 1}, "the registry doesn't know it"},
		"another machine": {func(_ *testing.T, s *machineFixture) {
			s.change(func(m *fsm.Member) { m.Machine.Machine = "there" })
		}, deadOwner(), errOtherMachine.Error()},
		"it's up": {func(_ *testing.T, s *machineFixture) {
			s.change(func(m *fsm.Member) { m.Status = fsm.StatusUp })
		}, deadOwner(), "it is up"},
		"its process isn't known": {func(_ *testing.T, s *machineFixture) { s.change(func(m *fsm.Member) { m.Process.PID = 0 }) }, deadOwner(), "its process 0 lives"},
		"its next start has it": {func(t *testing.T, s *machineFixture) {
			t.Helper()
			holdLock(t, filepath.Join(s.run, discover.LockFile))
		}, deadOwner(), "nobody keeps its workers any more"},
		"a folder of another host": {func(t *testing.T, s *machineFixture) { t.Helper(); s.registry.unverified[0].Owner.Incarnation = 3 }, deadOwner(), "nobody keeps its workers any more"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newMachineFixture(t)
			holdLock(t, filepath.Join(s.run, shim.LockFile))
			s.record("w", sleeper(t, s.instance))
			tt.change(t, s)
			got, err := s.keptFolder(tt.from)
			switch {
			case tt.want != "" && (err == nil || err.Error() != tt.want):
				t.Errorf("%+v, %v; want %q", got, err, tt.want)
			case tt.want == "" && (err != nil || got != plugin.DeadHost{Dir: s.run, Instance: s.instance}):
				t.Errorf("%+v, %v", got, err)
			}
		})
	}
	s := newMachineFixture(t)
	s.record("w", sleeper(t, s.instance))
	if got, err := s.keptFolder(deadOwner()); err == nil {
		t.Errorf("without a shim it's %+v", got)
	}
}

// fakeAdopter takes over the workers that keep selects.
type fakeAdopter struct {
	workers []driver.WorkerID
	from    plugin.DeadHost
	err     error
}

func (a *fakeAdopter) Adopt(_ context.Context, e plugin.DeadHost, keep func(driver.WorkerID) bool) (all []driver.Survivor, err error) {
	a.from = e
	for _, w := range a.workers {
		if keep(w) {
			all = append(all, driver.Survivor{Worker: w})
		}
	}
	return all, a.err
}

func TestOnlyWorkersAllOfWhoseSessionsAreOursAreTakenOver(t *testing.T) {
	t.Parallel()
	s := newMachineFixture(t)
	holdLock(t, filepath.Join(s.run, shim.LockFile))
	s.record("ours", sleeper(t, s.instance))
	a := &fakeAdopter{workers: []driver.WorkerID{"ours", "shared", "theirs", "waits", "idle", ""}}
	s.Launcher = a
	ours, theirs := driver.Owner{Node: "me", Incarnation: 9}, driver.Owner{Node: "third", Incarnation: 5}
	s.registry.moved = []fsm.MovedSession{
		{ID: "1", Home: "ours", Owner: deadOwner()}, // it moves while we wait
		{ID: "2", Home: "ours", Owner: ours},
		{ID: "3", Home: "shared", Owner: theirs},
		{ID: "4", Home: "shared", Owner: ours},
		{ID: "5", Home: "theirs", Owner: theirs},
		{ID: "7", Home: "", Owner: ours},
	}
	s.registry.looks = 3
	got := s.Adopt(t.Context(), deadOwner())
	if len(got) != 1 || got[0].Worker != "ours" || a.from != (plugin.DeadHost{Dir: s.run, Instance: s.instance}) {
		t.Errorf("%+v of %+v", got, a.from)
	}
	s.registry.moved = append(s.registry.moved, fsm.MovedSession{ID: "6", Home: "waits", Owner: deadOwner()})
	if got := s.Adopt(t.Context(), deadOwner()); len(got) != 1 {
		t.Errorf("with one that stays where it was: %+v", got)
	}
	a.from = plugin.DeadHost{}
	for i := range s.registry.moved {
		s.registry.moved[i].Owner = theirs
	}
	if got := s.Adopt(t.Context(), deadOwner()); got != nil || a.from.Dir != "" {
		t.Errorf("of a node whose sessions are all another's: %+v", got)
	}
	s.registry.moved[0].Owner = ours
	a.err = errors.New("another host was first")
	if s.Adopt(t.Context(), deadOwner()) != nil {
		t.Error("it has survivors of a failed adoption")
	}
	a.err = nil
	s.change(func(m *fsm.Member) { m.Machine.Machine = "there" })
	a.from = plugin.DeadHost{}
	if s.Adopt(t.Context(), deadOwner()) != nil || a.from.Dir != "" {
		t.Error("it adopts from another machine")
	}
}

func TestNeighbourHoldsSessionsWhileTheNextStartHasTheirLiveWorker(t *testing.T) {
	t.Parallel()
	me := driver.Owner{Node: "me", Incarnation: 9}
	for name, c := range map[string]struct {
		worker func(*testing.T) driver.Process
		owner  driver.Owner
		holds  bool
	}{
		"it lives":     {func(t *testing.T) driver.Process { t.Helper(); return sleeper(t, "") }, me, true},
		"it was ended": {goneProcess, me, false},
		"it went back": {func(t *testing.T) driver.Process { t.Helper(); return sleeper(t, "") }, driver.Owner{Node: "dead", Incarnation: 10}, false},
	} {
		s := newMachineFixture(t)
		holdLock(t, filepath.Join(s.run, discover.LockFile))
		s.record("w", c.worker(t))
		s.registry.moved = []fsm.MovedSession{{ID: "1", Home: "w", Owner: c.owner}}
		bound := time.Minute
		if c.holds {
			bound = 3 * movesPoll
		}
		ctx, cancel := context.WithTimeout(t.Context(), bound)
		if got := s.Adopt(ctx, deadOwner()); got != nil || (ctx.Err() != nil) != c.holds {
			t.Errorf("%s: %+v, %v", name, got, ctx.Err())
		}
		cancel()
	}
}

func TestSurvivorsGoOnWhereSessionsLiveOrLivedBeforeTheirNodeWasLost(t *testing.T) {
	t.Parallel()
	me, other := driver.Owner{Node: "me", Incarnation: 9}, driver.Owner{Node: "other", Incarnation: 2}
	sessions := []driver.Session{
		{ID: "1", Owner: me, Home: "bound"},
		{ID: "2", Owner: me},
		{ID: "3", Owner: me},
		{ID: "4", Owner: other, Home: "theirs"},
		{ID: "5", Owner: other},
		{ID: "6", Owner: me, Home: "shared"},
		{ID: "7", Owner: other, Home: "elsewhere"},
	}
	lived := func(id driver.SessionID) driver.Left {
		return map[driver.SessionID]driver.Left{"1": {Home: "former"}, "2": {Home: "left"}, "5": {Home: "lost"}, "7": {Home: "shared"}}[id]
	}
	got := homesOf("me", sessions, lived, lived)
	if want := map[driver.WorkerID]bool{"bound": true, "left": true}; !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
