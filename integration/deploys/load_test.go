//go:build integration && linux

package deploys_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// load calls one node by gRPC, in a session, and by HTTP.
type load struct {
	*node

	operator          *tls.Config
	lives             atomic.Int64 // odd from the node's kill until it's back
	answered, excused atomic.Int64
}

// deployRounds are the numbers up to SNAKEPIT_TEST_ROUNDS, or else one number for each kind of round.
func deployRounds() []int {
	count := program.Rounds(0)
	if count == 0 {
		return []int{1, 3, 4, 6, 12}
	}
	rounds := make([]int, count)
	for i := range rounds {
		rounds[i] = i + 1
	}
	return rounds
}

// TestDeploysUnderLoad breaks every fourth version, and kills a node during every third deploy.
func TestDeploysUnderLoad(t *testing.T) {
	slow.Test(t)
	s := newSite(t)
	nodes := s.threeNodes("--set=pool_size=2")
	nodes[0].want("deploy "+s.code("v0", ""), "exit 0")
	loads, stop := startLoad(nodes)
	defer stop()
	dice := rand.New(rand.NewPCG(33, 0))
	current := "v0"
	var times []time.Duration
	for _, round := range deployRounds() {
		taker, victim := nodes[dice.IntN(3)], loads[dice.IntN(3)]
		if round%6 == 3 {
			taker = victim.node
		}
		folder, want := s.versionOf(round)
		began := time.Now()
		wait := s.begin(taker.command("deploy", folder))
		if round%3 == 0 {
			victim.killDuring(folder, round)
		}
		if taker == victim.node {
			victim.revive()
		}
		s.has(wait(), want)
		if round%3 != 0 && round%4 != 0 {
			times = append(times, time.Since(began))
		}
		victim.revive()
		if round%4 != 0 {
			current = folder
		}
		if got := settled(nodes...); got != current {
			t.Fatalf("after deploy %d the nodes run %s, want %s", round, got, current)
		}
	}
	stop()
	s.eventually("all workers run "+current, func() bool { return s.versionsOfWorkers() == current })
	for _, l := range loads {
		t.Logf("%s: %d calls answered, %d failed while it was killed", l.name, l.answered.Load(), l.excused.Load())
	}
	slices.Sort(times)
	t.Logf("the median of the deploys without a fault took %s", times[len(times)/2].Round(time.Millisecond))
}

// versionOf writes the folder of a round. Half of the broken versions are broken on one node alone.
func (s *site) versionOf(round int) (folder, want string) {
	switch {
	case round%8 == 0 && round%3 != 0:
		return s.code(fmt.Sprint("broken", round), "assert node != 'n3'"), "exit 1…has failed"
	case round%4 == 0:
		return s.code(fmt.Sprint("broken", round), "starts(); time.sleep(1); import nothing_like_it"), "exit 1…has failed"
	}
	return s.code(fmt.Sprint("v", round), "starts()"), "exit 0"
}

// killDuring kills the node at its trial, or at the start of its first or second new worker.
func (l *load) killDuring(folder string, round int) {
	starts := int64(1 + (round/3+2)%3)
	if round%4 == 0 {
		starts = 1
	}
	l.eventually("the node starts workers of "+folder, func() bool {
		st, err := os.Stat(filepath.Join(l.dir, "starts-"+folder+"-"+l.name))
		return err == nil && st.Size() >= starts
	})
	l.lives.Add(1)
	l.kill()
}

// revive starts the node again if it was killed.
func (l *load) revive() {
	if l.lives.Load()%2 == 1 {
		l.start()
		l.lives.Add(1)
	}
}

func startLoad(nodes []*node) (loads []*load, stop func()) {
	var callers sync.WaitGroup
	var stopped atomic.Bool
	operator := program.OperatorTLS(nodes[0].T, filepath.Join(nodes[0].dir, nodes[0].name, "tls"))
	for _, n := range nodes {
		l := &load{node: n, operator: operator}
		loads = append(loads, l)
		token := n.output("token", "create", n.name)
		for _, caller := range []func(life int64){
			func(life int64) { l.byGRPC(life, &stopped) },
			func(life int64) { l.byGRPC(life, &stopped, snakepit.Session(fmt.Sprint(n.name, "-", life))) },
			func(life int64) { l.repeat(life, &stopped, func() (string, error) { return l.byHTTP(token) }) },
		} {
			callers.Go(func() {
				for tick := time.Tick(10 * time.Millisecond); !stopped.Load() && !l.Failed(); <-tick {
					if life := l.lives.Load(); life%2 == 0 {
						caller(life)
					}
				}
			})
		}
	}
	return loads, func() {
		stopped.Store(true)
		callers.Wait()
	}
}

func (l *load) byGRPC(life int64, stopped *atomic.Bool, options ...snakepit.CallOption) {
	c, err := client.Dial(l.Context(), l.address, client.WithTLS(l.operator))
	if err != nil {
		l.judge(life, "", err)
		return
	}
	defer c.Close()
	l.repeat(life, stopped, func() (answer string, err error) {
		err = c.Call(l.Context(), "version", map[string]any{"seconds": 0.01}, &answer, options...)
		return answer, err
	})
}

func (l *load) byHTTP(token string) (string, error) {
	got := l.http(token, `POST /v1/tools/version {"seconds": 0.01}`)
	if answer, ok := strings.CutPrefix(got, `200 "`); ok {
		return answer, nil
	}
	return "", errors.New(got)
}

// repeat calls for as long as one life of the node lasts.
func (l *load) repeat(life int64, stopped *atomic.Bool, call func() (string, error)) {
	for l.lives.Load() == life && !stopped.Load() && !l.Failed() {
		answer, err := call()
		l.judge(life, answer, err)
	}
}

func (l *load) judge(life int64, answer string, err error) {
	switch {
	case err != nil && l.lives.Load() != life:
		l.excused.Add(1)
	case err != nil || !strings.HasPrefix(answer, "v"):
		l.Errorf("a call to %s, which lives: %q, %v", l.name, answer, err)
	default:
		l.answered.Add(1)
	}
}

// versionsOfWorkers lists the versions that processes were started from, by their command lines.
func (s *site) versionsOfWorkers() string {
	adapter, answer := regexp.MustCompile(regexp.QuoteMeta(s.dir)+`[^\x00]*/tools\.py`), regexp.MustCompile(`return "(\w+)"`)
	lines, err := filepath.Glob("/proc/[0-9]*/cmdline")
	s.check(err)
	var all []string
	for _, path := range lines {
		line, _ := os.ReadFile(path) // empty: the process has gone
		if file := adapter.Find(line); file != nil {
			code, err := os.ReadFile(string(file))
			s.check(err)
			all = append(all, string(answer.FindSubmatch(code)[1]))
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}
