//go:build integration

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// diaryCluster starts three nodes that serve diary.py, each as if on a machine of its own.
func (p *place) diaryCluster(t *testing.T, knobs ...string) []*member {
	t.Helper()
	return p.clusterOf(t, p.adapter(t, "diary.py"), knobs...)
}

func (p *place) clusterOf(t *testing.T, adapter string, knobs ...string) (nodes []*member) {
	t.Helper()
	var more []string
	for _, knob := range knobs {
		more = append(more, "--set", knob)
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		at := seat{address: program.FreeAddress(t), machine: name, adapter: adapter, more: more}
		nodes = append(nodes, p.memberOn(t, name, at, nodes[:min(len(nodes), 1)]...))
	}
	p.awaitThreeVoters(t)
	return nodes
}

func diaristOn(t *testing.T, node *member, session string) diarist {
	t.Helper()
	c, err := client.Dial(t.Context(), node.Address, asOperator(t, node.Address)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return diarist{t: t, client: c, session: session}
}

func TestMemorySurvivesAMoveAndThenItsMachine(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	nodes := p.diaryCluster(t, "session_durability=sync")
	d := diaristOn(t, nodes[0], "ann")
	d.add(1, 2)
	if _, err := d.client.MoveSession(t.Context(), "ann", nodes[1].ID); err != nil {
		t.Fatal(err)
	}
	d.want(1, 2)
	d.add(3)

	nodes[1].stop(t, syscall.SIGKILL)
	if err := os.RemoveAll(filepath.Join(p.dir, "n2", "memory")); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the session has no new owner", func() bool { return d.try("read", nil) == nil })
	d.want(1, 2, 3)
	d.add(4)
	for _, name := range []string{"n1", "n3"} {
		if len(storedFiles(filepath.Join(p.dir, name))) == 0 {
			t.Errorf("%s has no copy", name)
		}
	}

	if err := d.client.CloseSession(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "files of a closed session stay", func() bool {
		return len(storedFiles(filepath.Join(p.dir, "n1")))+len(storedFiles(filepath.Join(p.dir, "n3"))) == 0
	})
}

func TestSyncResultIsNotAnsweredOnceItsSessionHasGoneOnWithoutIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter, more := p.adapter(t, "diary.py"), knobs("session_durability=sync", "orphan_grace=1m", "stop_after=1m")
	var seats []seat
	var nodes []*member
	for i, name := range []string{"n1", "n2", "n3"} {
		seats = append(seats, seat{address: program.FreeAddress(t), machine: name, adapter: adapter, more: more})
		nodes = append(nodes, p.memberOn(t, name, seats[i], nodes[:min(i, 1)]...))
	}
	p.awaitThreeVoters(t)
	diaristOn(t, nodes[2], "ann").add(1)
	args := map[string]any{"entry": 2, "begun": filepath.Join(p.dir, "begun"), "until": filepath.Join(p.dir, "end")}
	repeatOn := func(node *member) error {
		d := diaristOn(t, node, "ann")
		d.options = []snakepit.CallOption{snakepit.CallID("second")}
		return d.try("add_slow_to_save", args)
	}
	first := make(chan error, 1)
	go func() { first <- repeatOn(nodes[0]) }()
	p.awaitFile(t, "begun")
	if err := syscall.Kill(nodes[2].cmd.Process.Pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	d := diaristOn(t, nodes[0], "ann")
	eventually(t, "the session has no new owner", func() bool { return d.try("read", nil) == nil })
	nodes[2] = p.memberOn(t, "n3", seats[2])

	if err := <-first; !errdefs.MayHaveRun(err) {
		t.Errorf("the call gives %v", err)
	}
	for _, node := range nodes {
		if err := repeatOn(node); errdefs.ReasonOf(err) != errdefs.OutcomeUnknown {
			t.Errorf("the repeated call gives %v", err)
		}
	}
	d.want(1)
}

func TestAsyncMemoryLosesNothingWhenItsNodeStops(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	nodes := p.diaryCluster(t, "session_durability=async", "checkpoint_interval=1h")
	diaristOn(t, nodes[0], "ann").add(1, 2)
	nodes[0].stop(t, syscall.SIGTERM)
	diaristOn(t, nodes[1], "ann").want(1, 2)
}

// lopsidedCluster is a diaryCluster in which only the first node has room for more than 2 MiB of checkpoints.
func (p *place) lopsidedCluster(t *testing.T, set ...string) (nodes []*member) {
	t.Helper()
	adapter := p.adapter(t, "diary.py")
	for i, room := range []string{"1GiB", "2MiB", "2MiB"} {
		at := seat{address: program.FreeAddress(t), machine: fmt.Sprint("m", i), adapter: adapter}
		at.more = knobs(append(set, "max_memory_store="+room)...)
		nodes = append(nodes, p.memberOn(t, fmt.Sprint("n", i+1), at, nodes[:min(i, 1)]...))
	}
	p.awaitThreeVoters(t)
	return nodes
}

func TestSyncCheckpointThatNoOtherNodeTakesIsToldAfterTheLossOfItsNode(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	nodes := newPlace(t).lopsidedCluster(t, "session_durability=sync")
	d := diaristOn(t, nodes[0], "ann")
	d.add(1)
	if err := d.try("fill", map[string]any{"size": 4 << 20}); err == nil {
		t.Fatal("a call without a second copy is answered")
	}
	nodes[0].stop(t, syscall.SIGKILL)
	if got := diaristOn(t, nodes[1], "ann").read(); !slices.Equal(got.Entries, []int{1}) || got.Loss == nil {
		t.Errorf("%v and %+v", got.Entries, got.Loss)
	}
}

func TestAsyncCheckpointWithoutASecondCopyDoesNotReplaceOneWithTwo(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	nodes := p.lopsidedCluster(t, "session_durability=async", "checkpoint_interval=1ms")
	d := diaristOn(t, nodes[0], "ann")
	d.add(1)
	eventually(t, "there is no second copy", func() bool {
		return strings.Contains(p.must(t, "sessions", "show", "ann", "--data-dir", filepath.Join(p.dir, "n1")), "2, on ")
	})
	d.do("fill", map[string]any{"size": 4 << 20})
	eventually(t, "no checkpoint fails", func() bool {
		_, page := decode[observed](t, nodes[0].ready).get(t, "/metrics")
		return regexp.MustCompile(`\nsnakepit_memory_failed_checkpoints_total [1-9]`).MatchString(page)
	})
	nodes[0].stop(t, syscall.SIGKILL)
	d = diaristOn(t, nodes[1], "ann")
	if got := d.read(); !slices.Equal(got.Entries, []int{1}) || got.Loss == nil {
		t.Errorf("%v and %+v", got.Entries, got.Loss)
	}
}

func TestMemoryLosesNothingWhenTheWholeClusterStops(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "pen.py")
	nodes := p.clusterOf(t, adapter, "session_durability=async", "checkpoint_interval=1h")
	d := diaristOn(t, nodes[0], "ann")
	d.add(1)
	if _, err := d.client.MoveSession(t.Context(), "ann", nodes[0].ID); err != nil {
		t.Fatal(err)
	}
	d.add(2)
	before := d.ends()
	for _, node := range slices.Backward(nodes) {
		node.stop(t, syscall.SIGTERM)
	}
	for i, name := range []string{"n1", "n2", "n3"} {
		nodes[i] = p.memberOn(t, name, seat{address: nodes[i].Address, machine: name, adapter: adapter})
	}
	d = diaristOn(t, nodes[0], "ann")
	if ends, got := d.ends(), d.read(); ends != before+1 || !slices.Equal(got.Entries, []int{1, 2}) {
		t.Errorf("the session has %v, and counts %d ends of its resource after %d", got.Entries, ends, before)
	}
}

func TestWhatAResourceWritesAtItsEndMovesWithItsSession(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	d, otherNode := p.sessionWithPen(t)
	eventually(t, "the session can't move", func() bool {
		_, err := d.client.MoveSession(t.Context(), "ann", otherNode)
		return err == nil
	})
	if ends := d.ends(); ends != 1 {
		t.Errorf("the memory counts %d ends of the resource", ends)
	}
}

// sessionWithPen starts two nodes of pen.py, and opens the session ann with its resource on the first.
func (p *place) sessionWithPen(t *testing.T) (d diarist, otherNode string) {
	t.Helper()
	adapter := p.adapter(t, "pen.py")
	first := p.memberOn(t, "n1", seat{address: program.FreeAddress(t), machine: "n1", adapter: adapter})
	d = diaristOn(t, first, "ann")
	d.add(1)
	second := p.memberOn(t, "n2", seat{address: program.FreeAddress(t), machine: "n2", adapter: adapter}, first)
	return d, second.ID
}

// ends is how often the resource of pen.py has ended in the session.
func (d diarist) ends() int {
	d.t.Helper()
	ends, err := snakepit.Call[int](d.t.Context(), d.client, "ends", nil, snakepit.Session(d.session))
	if err != nil {
		d.t.Fatal(err)
	}
	return ends
}

func TestWhatTheSaveHookGivesForAMoveOutlivesTheNewOwnersHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	nodes := p.clusterOf(t, p.adapter(t, "saving.py"))
	c := diaristOn(t, nodes[0], "ann").client
	want := func(count int) {
		t.Helper()
		if got, err := snakepit.Call[int](t.Context(), c, "count", nil, snakepit.Session("ann")); err != nil || got != count {
			t.Fatalf("the session counts %d, %v, want %d", got, err, count)
		}
	}
	want(1)
	for _, node := range nodes[:2] {
		if _, err := c.MoveSession(t.Context(), "ann", node.ID); err != nil {
			t.Fatal(err)
		}
	}
	nodes[1].stop(t, syscall.SIGKILL)
	eventually(t, "the killed node has the session", func() bool {
		details, err := c.SessionDetails(t.Context(), "ann")
		return err == nil && !strings.Contains(details.String(), nodes[1].ID)
	})
	want(2)
}
