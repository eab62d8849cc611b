package host_test

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/balance"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/host/internal/hosttest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

var update = flag.Bool("update", false, "rewrite testdata/departures.txt")

// A departure is a way in which session s leaves its worker.
type departure struct {
	name      string
	inCluster bool
	change    func(*host.Config) // may be nil
	bring     func(*departureRun) error
}

var departures = []departure{
	{name: "reload", bring: func(d *departureRun) error { return d.Reload(d.Context(), "ml", host.ReloadOptions{}) }},
	{name: "sleep", change: sleepAfter(8 * time.Second), bring: func(*departureRun) error { return nil }},
	{name: "move by hand", inCluster: true, bring: (*departureRun).moveByHand},
	{name: "node that stops", inCluster: true, bring: func(d *departureRun) error {
		_, _, err := d.Peer().HandOverAll(d.Context())
		return err
	}},
	{name: "host that stops", bring: func(d *departureRun) error {
		err := d.stop()
		d.succeed()
		return err
	}},
	{name: "removed pool", bring: func(d *departureRun) error {
		conf := d.config()
		err := d.ChangePools(d.Context(), nil)
		return cmp.Or(err, d.ChangePools(d.Context(), []pool.Config{conf}))
	}},
	{name: "upgrade", bring: func(d *departureRun) error {
		err := d.leave("ml")
		d.succeed()
		return err
	}},
}

// TestEachWayToLeaveAWorkerDoesWhatIsRecorded has a session say a and b, of which a checkpoint has a.
// The session then leaves its worker, and says c.
func TestEachWayToLeaveAWorkerDoesWhatIsRecorded(t *testing.T) {
	t.Parallel()
	const file = "testdata/departures.txt"
	troubles := []string{"nothing fails", "save fails", "save hangs", "end fails", "end hangs"}
	var got []string
	for _, way := range departures {
		for _, tool := range []string{"say", "say_to_memory"} {
			got = append(got, "", fmt.Sprintf("## %s, with the tool %s", way.name, tool))
			for _, worker := range []string{"idle", "busy", "dead"} {
				for _, trouble := range troubles {
					if worker != "dead" || trouble == troubles[0] {
						d := &departureRun{departure: way, tool: tool, worker: worker, trouble: trouble}
						synctest.Test(t, func(t *testing.T) { got = append(got, d.record(t)) })
					}
				}
			}
		}
	}
	if *update {
		if err := os.WriteFile(file, []byte(departuresHead+strings.Join(got, "\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	recorded, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSuffix(strings.TrimPrefix(string(recorded), departuresHead), "\n"), "\n")
	if len(got) != len(want) {
		t.Fatalf("%d lines, and %s has %d; -update rewrites it", len(got), file, len(want))
	}
	var section string
	for i, line := range got {
		if strings.HasPrefix(line, "#") {
			section = line
		}
		if line != want[i] {
			t.Errorf("%s\n got %s\nwant %s", section, line, want[i])
		}
	}
}

func TestDepartTakesEveryReason(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		why  sessions.Reason
		want string
	}{
		{sessions.ForReplacement, "w1 save@0 close@0 restore@0"},
		{sessions.ForSleep, "w1 save@0 close@0 restore@0"},
		{sessions.ForBusyHome, "w1 save@0 close@0 restore@0"},
		{sessions.ForStop, "w1 save@0 stop@0"},
	} {
		way := departure{bring: func(d *departureRun) error {
			_, err := d.Depart(d.Context(), "s", c.why)
			return err
		}}
		synctest.Test(t, func(t *testing.T) {
			d := &departureRun{departure: way, tool: "say", worker: "idle", trouble: "nothing fails"}
			if got := d.record(t); !strings.HasSuffix(got, "done in 0s | "+c.want+" | carried abc |") {
				t.Errorf("%+v: %s", c.why, got)
			}
		})
	}
}

func TestDepartNeedsNothingButAReason(t *testing.T) {
	t.Parallel()
	way := departure{bring: func(d *departureRun) error {
		_, err := d.Depart(d.Context(), "s", sessions.ForSleep)
		return err
	}}
	for _, c := range []struct{ tool, worker, trouble, want string }{
		{"say", "idle", "nothing fails", "done in 0s | w1 save@0 close@0 restore@0 | carried abc |"},
		{"say_to_memory", "idle", "nothing fails", "done in 0s | w1 save@0 close@0 restore@0 | carried abc, memory ab+closec |"},
		{"say", "idle", "save fails", "python_exception in 0s | w1 save@0 | carried abc |"},
		{"say", "busy", "nothing fails", "deadline in 1s | w1 | carried abc |"},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := &departureRun{departure: way, tool: c.tool, worker: c.worker, trouble: c.trouble}
			if got := d.record(t); !strings.HasSuffix(got, c.want) {
				t.Errorf("%s\n got %s\nwant %s", c.tool, got, c.want)
			}
		})
	}
}

func TestMoveByHandSaysThatItsSaveHookHasCostTheWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var err error
		way := departure{inCluster: true, bring: func(d *departureRun) error {
			err = d.moveByHand()
			return err
		}}
		d := &departureRun{departure: way, tool: "say", worker: "idle", trouble: "save hangs"}
		d.record(t)
		if err == nil || !strings.Contains(err.Error(), "has lost its worker") {
			t.Errorf("the move says: %v", err)
		}
	})
}

const departuresHead = `# What happens when a session leaves its worker. go test ./host -run EachWayToLeave -update rewrites this file.
# worker, trouble | the command's result | hooks by worker, with their second, or for the next call | the next call's answer | what the log reports
`

// departureRun is one line of the table.
type departureRun struct {
	*rig // the host that has the session's pool now
	departure

	tool, worker, trouble string

	nodes    *nodes
	adapter  keeping
	registry *registry.Local
	records  sync.Map
	log      bytes.Buffer

	mu    sync.Mutex // guards the fields below, and log
	began time.Time
	homes []driver.WorkerID
	hooks map[driver.WorkerID]string
}

func (d *departureRun) record(t *testing.T) string {
	t.Helper()
	d.adapter.onHook, d.adapter.endsWrite = d.onHook, true
	d.registry, d.hooks = registry.NewLocal(0), map[driver.WorkerID]string{}
	if d.inCluster {
		d.nodes = newNodes(t, 2, func(_ string, c *host.Config, l *drivertest.Launcher) { d.configure(c, l) })
		d.rig = d.nodes.rigs["n1"]
	} else {
		d.rig = newRig(t, d.configure)
	}
	d.ready()
	d.answerTo("a")
	time.Sleep(6100 * time.Millisecond)
	d.answerTo("b")
	d.begin()
	result := d.bring(d)
	took := time.Since(d.began).Round(time.Second)
	time.Sleep(time.Minute)
	answer := d.answerTo("c")
	if answer == string(errdefs.Conflict) {
		answer = d.acceptLoss() + ", then " + d.answerTo("c")
	}
	line := fmt.Sprintf("%s, %s | %s in %s | %s", d.worker, d.trouble, cmp.Or(errdefs.ReasonOf(result), "done"), took, d.finish(answer))
	if d.inCluster {
		d.nodes.stop()
	}
	return line
}

func (d *departureRun) configure(c *host.Config, l *drivertest.Launcher) {
	d.adapter.adapter(d.rig)(c, l)
	l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "long"}, Run: takes(12300 * time.Millisecond)})
	c.Logger = hclog.New(&hclog.LoggerOptions{Output: &d.log, Mutex: &d.mu, Level: hclog.Error})
	if node, ok := c.Registry.(*hosttest.Node); ok {
		c.Registry = nodeWithMemories{node, &d.records}
	} else {
		c.Registry = d.registry
	}
	if d.change != nil {
		d.change(c)
	}
}

func (d *departureRun) moveByHand() error {
	other, _ := d.nodes.members["n2"].Self()
	_, err := d.MoveSession(d.Context(), "s", balance.NodeRoom{Owner: other, Pools: map[string]uint32{"ml": 1}})
	return err
}

// succeed starts the next host, with other code.
func (d *departureRun) succeed() {
	d.rig = newRig(d.T, func(c *host.Config, l *drivertest.Launcher) {
		d.configure(c, l)
		c.Pools[0].Command.Adapter = "next.py"
	})
}

func (d *departureRun) answerTo(text string) string {
	h, err := d.tell(d.tool, "s", text)
	if err != nil {
		return string(errdefs.ReasonOf(err))
	}
	answer := "carried " + h.Carried
	if h.Memory != "" {
		answer += ", memory " + h.Memory
	}
	if h.Loss != "" {
		answer += ", " + h.Loss
	}
	return answer
}

// acceptLoss asks the session's owner.
func (d *departureRun) acceptLoss() string {
	owner := d.rig
	if d.inCluster {
		owner = d.nodes.rigs["n2"]
	}
	if hadLoss, err := owner.AcceptSessionLoss(d.Context(), "s"); err != nil || !hadLoss {
		return fmt.Sprint("refused without a loss to accept: ", err)
	}
	return "refused until accepted"
}

func (d *departureRun) begin() {
	home := d.launcher.Live()[0]
	d.mu.Lock()
	d.began, d.homes = time.Now(), []driver.WorkerID{home.Spec.Worker}
	d.mu.Unlock()
	switch d.worker {
	case "busy":
		d.start(d.Context(), driver.Request{Tool: "long"})
	case "dead":
		home.Crash()
		time.Sleep(time.Millisecond)
	}
}

// finish describes what has happened since begin. No hook is noted or troubled afterwards.
func (d *departureRun) finish(answer string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var hooks, reported []string
	for i, home := range d.homes {
		hooks = append(hooks, fmt.Sprintf("w%d%s", i+1, d.hooks[home]))
	}
	d.homes = nil
	for _, words := range []string{"without what its worker holds", "without what their worker holds", "end of a session", "doesn't sleep", "lost calls"} {
		if strings.Contains(d.log.String(), words) {
			reported = append(reported, words)
		}
	}
	return strings.TrimSpace(fmt.Sprintf("%s | %s | %s", strings.Join(hooks, "; "), answer, strings.Join(reported, ", ")))
}

// onHook notes a hook, and brings the trouble about on the session's first home.
func (d *departureRun) onHook(name string, c *drivertest.Call) error {
	if !d.note(name, c.Worker.Spec.Worker) {
		return nil
	}
	if name == "close" || name == "stop" {
		name = "end"
	}
	switch d.trouble {
	case name + " fails":
		return errdefs.New(errdefs.PythonException, "ValueError: no")
	case name + " hangs":
		<-c.Killed()
		return errdefs.New(errdefs.WorkerCrashed, "killed")
	}
	return nil
}

func (d *departureRun) note(hook string, w driver.WorkerID) (isFirstHome bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.homes == nil {
		return false
	}
	if !slices.Contains(d.homes, w) {
		d.homes = append(d.homes, w)
	}
	when := "call"
	if since := time.Since(d.began); since < time.Minute {
		when = strconv.Itoa(int(since / time.Second))
	}
	isFirstHome = w == d.homes[0]
	if isFirstHome || !strings.HasSuffix(d.trouble, "hangs") {
		d.hooks[w] += " " + hook + "@" + when
	} else { // The kill for a hook may cut the restore short, which the next call then repeats.
		d.hooks[w] = " " + hook
	}
	return isFirstHome
}
