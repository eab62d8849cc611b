package host_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	day       = 24 * time.Hour
	resultTTL = 10 * time.Minute // the default
	// regulars are the users that call all week, so that no table is ever empty.
	regulars = 4
	// Of so many users, one has a memory, and one makes a call that fails.
	oneIn = 20
)

// TestWeekOfAServiceRefusesNoCallAndLeavesNothingBehind fills half of the limits on sessions, ids and checkpoints, day
// after day. SNAKEPIT_TEST_SESSIONS is max_sessions, and the load follows it. With 100000 that is the default knob.
// Checkpoints and results are on a real disk, so give such a run TMPDIR=/dev/shm and -timeout 0. Each night the test
// counts every map, slice and channel that the host leads to, and all files and goroutines.
func TestWeekOfAServiceRefusesNoCallAndLeavesNothingBehind(t *testing.T) {
	slow.LeanBuild(t)
	maxSessions := sessionsOfTheWeek()
	// One goroutine runs at a time anyway, and a small heap would be collected all the time.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(1000))
	for _, ttl := range []time.Duration{time.Hour, time.Hour / 10} {
		t.Run(fmt.Sprint("session_ttl ", ttl), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWeek(t, maxSessions, ttl)
				defer w.end()
				w.live(1)
				second := w.live(2)
				for number := 3; number <= 7 && !t.Failed(); number++ {
					w.wantNoGrowth(second, w.live(number))
				}
			})
		})
	}
}

func sessionsOfTheWeek() int {
	if n, err := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_SESSIONS")); err == nil {
		return n
	}
	return 200
}

// TestServiceWithoutATTLKeepsEverySessionAndWarnsBeforeItRefuses gets new users at a steady pace, who never close their
// sessions, until max_sessions of them sleep. Its size is set as for the test above, and 100000 come in half a day.
func TestServiceWithoutATTLKeepsEverySessionAndWarnsBeforeItRefuses(t *testing.T) {
	slow.LeanBuild(t)
	most := sessionsOfTheWeek()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		w := newWeek(t, most, 0)
		defer w.end()
		user := func(i int) driver.Request {
			name := fmt.Sprint("user-", i)
			return driver.Request{Pool: "sync", Tool: "remember", Session: driver.SessionID(name), Payload: []byte(name)}
		}
		for i := 0; i < most && !t.Failed(); i++ {
			if isNear := 5*i >= 4*most; i%(most/100+1) == 0 || isNear != (5*(i-1) >= 4*most) {
				w.wantWarning(i, isNear)
			}
			w.call(user(i), string(user(i).Payload))
			time.Sleep(day / 2 / defaults.MaxSessions)
		}
		time.Sleep(2 * time.Hour)
		if stats := w.MemoryStats(); stats.Asleep != most || stats.Awake != 0 {
			t.Errorf("%d sessions sleep, and %d are awake", stats.Asleep, stats.Awake)
		}
		e := w.fails(user(most), errdefs.SessionQuota)
		if !strings.Contains(e.Hint, "sessions close --idle") || !strings.Contains(e.Hint, "raise max_sessions") {
			t.Errorf("the refusal's hint is %q", e.Hint)
		}
		w.call(user(0), "user-0user-0")
		w.check("close", w.CloseSession(t.Context(), "user-1"), "")
		synctest.Wait() // A session counts until its close hook has returned.
		w.call(user(most), string(user(most).Payload))
	})
}

func (w *week) wantWarning(open int, want bool) {
	warnings := w.SessionWarnings(w.Context())
	if got := len(warnings) == 1 && strings.Contains(warnings[0], "max_sessions"); got != want {
		w.Errorf("with %d of %d sessions, the warnings are %q", open, w.maxSessions, warnings)
	}
}

// week is a host with a real store of checkpoints and a real journal of results, and its users.
type week struct {
	*rig

	workers     *storingLauncher
	dir         string
	maxSessions int
	ttl, gap    time.Duration // gap is the time between two new users
	calls       atomic.Int64
	end         func()
}

func newWeek(t *testing.T, maxSessions int, ttl time.Duration) *week {
	t.Helper()
	w := &week{workers: newStoringLauncher(), dir: t.TempDir(), maxSessions: maxSessions, ttl: ttl, gap: 2 * ttl / time.Duration(maxSessions)}
	registry, command := registry.NewLocal(maxSessions), driver.Command{Path: "fake", Adapter: "fake.py"}
	const checkpointSize = 2 * 4096
	memories := maxSessions/oneIn + 2*regulars
	if ttl == 0 {
		memories = 2 * maxSessions
	}
	store := memorystore.New(memorystore.Config{
		Dir: filepath.Join(w.dir, "memory"), Listener: w.workers.store, Registry: registry.Memories(),
		Limit: int64(memories) * checkpointSize,
	})
	h, err := host.New(host.Config{
		MemoryStore: store,
		Launcher:    w.workers, Registry: registry, SessionTTL: ttl, MaxSessions: maxSessions,
		MaxCallIDs: 2 * (int(resultTTL/cmp.Or(w.gap, resultTTL)) + regulars*int(resultTTL/time.Minute)),
		Pools: []pool.Config{
			{Name: "async", Command: command, Heartbeat: rarely},
			{Name: "sync", Command: command, Heartbeat: rarely, Memory: checkpoint.Settings{Sync: true}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	journal := h.Handover().KeptResults().OpenJournal(filepath.Join(w.dir, "results"), resultTTL, hclog.NewNullLogger())
	w.rig = &rig{T: t, Host: h}

	var engine, disks sync.WaitGroup
	serving, stop := context.WithCancel(t.Context())
	storing, stopDisks := context.WithCancel(t.Context())
	disks.Go(func() { store.Run(storing) })
	disks.Go(func() { journal.Run(storing) })
	engine.Go(func() { w.check("Run", h.Run(serving), "") })
	w.end = func() {
		stop()
		engine.Wait()
		stopDisks()
		disks.Wait()
	}
	w.ready()
	return w
}

// live takes one day, and returns its census. That is taken at night, when only the regulars are left, since by day each
// size depends on the moment.
func (w *week) live(number int) census {
	night, began := 2*w.ttl+2*resultTTL, time.Now()
	var users sync.WaitGroup
	for i := range regulars {
		users.Go(func() { w.callAllDay(number, i) })
	}
	users.Go(w.reloadAndCrash)
	for i := 0; time.Since(began) < day-night && !w.Failed(); i++ {
		users.Go(func() { w.visit(fmt.Sprintf("user-%d-%d", number, i), i) })
		time.Sleep(w.gap)
	}
	open := w.Status().Sessions
	if share := 100 * (open - regulars) / w.maxSessions; share < 45 || share > 55 {
		w.Errorf("day %d: %d of %d sessions are open in the evening", number, open, w.maxSessions)
	}
	users.Wait()

	c := takeCensus(w.T, w.dir, w.Host)
	w.workers.count(c)
	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	c["KiB of heap"] = int(memory.HeapAlloc >> 10)
	w.Logf("day %d: %d calls so far, %d sessions in the evening; at night %d goroutines, %d KiB of heap, and %d tables and folders",
		number, w.calls.Load(), open, c["goroutines"], c["KiB of heap"], len(c))
	return c
}

// visit is all that one user does. Some come back, when a memory has slept if the TTL allows that, and few close their session.
func (w *week) visit(name string, i int) {
	r := driver.Request{Pool: []string{"async", "sync"}[i/oneIn%2], Tool: "echo", Session: driver.SessionID(name), Payload: []byte(name)}
	if i%oneIn == 0 {
		r.Tool = "remember"
	}
	named := r
	named.CallID, named.Named = name, true
	w.call(named, name)
	switch i % oneIn {
	case 1:
		w.failOnce(r, i/oneIn)
	case 2:
		w.call(named, name) // It's answered from the kept result.
	case 3:
		w.check(name, w.CloseSession(w.Context(), r.Session), "")
	}
	if i%7 == 0 && i%oneIn != 3 {
		time.Sleep(w.ttl / 3)
		r.MustExist = true
		w.call(r, map[string]string{"echo": name, "remember": name + name}[r.Tool])
	}
}

// failOnce makes a call that fails in the nth way.
func (w *week) failOnce(r driver.Request, n int) {
	ctx, cancel := context.WithTimeout(w.Context(), 10*time.Millisecond)
	defer cancel()
	tools := []string{"fail", "short", "missing-" + string(r.Session)}
	reasons := []errdefs.Reason{errdefs.PythonException, errdefs.Deadline, errdefs.ToolNotFound}
	r.Tool = tools[n%len(tools)]
	_, err := w.do(ctx, r)
	w.check(r.Tool, err, reasons[n%len(tools)])
}

// callAllDay makes a call with an id each minute, in a session that lasts all week. Each hour its memory changes.
func (w *week) callAllDay(number, regular int) {
	r := driver.Request{Pool: "async", Session: driver.SessionID(fmt.Sprint("regular-", regular)), Named: true}
	for minute := range int(day / time.Minute) {
		r.Tool, r.Payload, r.CallID = "echo", nil, fmt.Sprintf("%s-%d-%d", r.Session, number, minute)
		if minute%60 == 0 {
			r.Tool, r.Payload = "note", fmt.Appendf(nil, "%s %d %04d", r.Session, number, minute)
		}
		w.call(r, string(r.Payload))
		time.Sleep(time.Minute)
	}
}

func (w *week) reloadAndCrash() {
	time.Sleep(day/2 + 30*time.Second)
	w.check("reload", w.Reload(w.Context(), "", host.ReloadOptions{}), "")
	time.Sleep(day/4 + w.gap/2)
	_, err := w.do(w.Context(), driver.Request{Pool: "sync", Tool: "crash"})
	w.check("crash", err, errdefs.WorkerCrashed)
}

func (w *week) call(r driver.Request, want string) {
	w.calls.Add(1)
	got, err := w.do(w.Context(), r)
	if err != nil || string(got) != want {
		w.Errorf("%s: %s of %s has given %q, %v; want %q", time.Now().Format(time.DateTime), r.Tool, r.Session, got, err, want)
	}
}

// check wants an error with a reason; empty: no error.
func (w *week) check(what string, err error, want errdefs.Reason) {
	if (err == nil) != (want == "") || err != nil && errdefs.ReasonOf(err) != want {
		w.Errorf("%s: %s has ended with %v, want %q", time.Now().Format(time.DateTime), what, err, want)
	}
}

func (w *week) wantNoGrowth(second, last census) {
	// The heap stands for what no census finds, such as timers and closures. It also has the fake workers of all days,
	// and a Go map of constant length doubles its room once, after days of inserts and deletes.
	// A queue keeps a spare part for each flow of its busiest moment.
	noise := census{"KiB of heap": 1024 + w.maxSessions/4, "fairqueue.Queue.spare": 8}
	keptLonger := census{"pool.events.kept": 2 * 64} // Each pool keeps its last events, whatever their age.
	for _, name := range slices.Sorted(maps.Keys(last)) {
		if last[name] > max(second[name]+noise[name], keptLonger[name]) {
			w.Errorf("%s: %d on the second day, and now %d", name, second[name], last[name])
		}
	}
	for _, name := range []string{"sessions.Table.byID", "keptresults.Store.rows", "memorystore.index.manifests", "files in /results", "files in /memory/manifests"} {
		if last[name] == 0 {
			w.Errorf("the census has missed %s: %v", name, last)
		}
	}
}
