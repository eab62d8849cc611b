//go:build integration && linux

package interpreter_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

const neighbours = 20

// One session alternates between good and faulty cells, while its neighbours count.
func TestFaultyCellsLoseNoVariableAndFailNoNeighbour(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "limit_memory=1GiB")
	var counting sync.WaitGroup
	done := make(chan struct{})
	for i := range neighbours {
		id := fmt.Sprint("neighbour-", i)
		h.run(id, "n = 0")
		counting.Go(func() { h.count(id, done) })
	}
	defer func() {
		close(done)
		counting.Wait()
	}()
	h.run("faulty", "import ctypes, itertools, os, time, numpy as np, pandas as pd\n"+
		"df = pd.DataFrame({'n': np.zeros(100_000, int)}); steps = itertools.count(1); generator = (n for n in steps)")
	dice, all := rand.New(rand.NewPCG(1, 2)), faults()
	for i := range program.Rounds(3 * len(all)) {
		if i%len(all) == 0 {
			dice.Shuffle(len(all), func(a, b int) { all[a], all[b] = all[b], all[a] })
		}
		h.wantSurvival(all[i%len(all)], i+1)
	}
}

// fault is a way for a cell to go wrong, and the timeout that it needs to end, in seconds.
type fault struct {
	code    string
	timeout float64
}

func faults() []fault {
	const enough, short = 120, 0.05
	return []fault{
		{segfault, enough},
		{"os._exit(0)", enough},
		{"os.abort()", enough},
		{"bytearray(2 << 30)", enough},
		{"hoard = [np.empty(8 << 20) for _ in range(64)]", enough},
		{"hoard = [bytes(1 << 20) for _ in range(4096)]", enough},
		{"sum(range(10**15))", short},
		{"time.sleep(600)", short},
		{"while True: print('flood' * 999)", short},
	}
}

// wantSurvival runs the nth faulty cell, and checks that the session has seen exactly n good ones afterwards.
func (h *host) wantSurvival(f fault, n int) {
	h.tb.Helper()
	arguments := map[string]any{"code": "df.n -= 9; next(generator); del df\n" + f.code, "timeout": f.timeout}
	faulty, err := snakepit.Call[interpreter.Result](h.tb.Context(), h, "run", arguments, snakepit.Session("faulty"), snakepit.Timeout(patience))
	h.must(err)
	good := h.run("faulty", "df.n += 1; int(df.n.mean()), next(generator)")
	isIntact := faulty.State == interpreter.RolledBack && good.Value == fmt.Sprintf("(%d, %d)", n, n)
	if !isIntact {
		h.tb.Errorf("cell %d, %q: %s, %v, %v; then %s", n, f.code, faulty.State, faulty.Error, faulty.Notes, good.Value)
	}
}

// count lets a session add to its variable until done is closed.
func (h *host) count(id string, done <-chan struct{}) {
	for n := 1; ; n++ {
		result, err := h.session(id).Run(h.tb.Context(), "n += 1; n")
		if err != nil || result.Value != fmt.Sprint(n) || result.State != interpreter.Kept {
			h.tb.Errorf("call %d of %s: %+v, %v", n, id, result, err)
			return
		}
		select {
		case <-done:
			return
		case <-time.After(500 * time.Millisecond):
		}
	}
}

func TestInterpretersLeaveNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	if left := leftovers(t, program.Rounds(30)); left != (usage{}) {
		t.Errorf("left: %+v", left)
	}
}

// leftovers returns what so many sessions add to a host that has had a few.
func leftovers(tb testing.TB, count int) (left usage) {
	tb.Helper()
	h := newHost(tb)
	h.useAndClose("first", 8)
	before := h.usageAtRest()
	h.useAndClose("later", count)
	h.poll(func() bool {
		now := h.usage()
		left = usage{max(now.processes-before.processes, 0), max(now.descriptors-before.descriptors, 0), max(now.files-before.files, 0)}
		return left == usage{}
	})
	return left
}

// useAndClose runs sessions that write files and leave programs, two at a time. Some crash, and some get a checkpoint.
func (h *host) useAndClose(prefix string, count int) {
	h.tb.Helper()
	const cell = "import subprocess, tempfile; open('f', 'w').write('x'); tempfile.mkstemp(); subprocess.Popen(['sleep', '600'])\n"
	h.each(count, func(i int) error {
		ctx, id := h.tb.Context(), fmt.Sprint(prefix, "-", i)
		if _, err := h.session(id).Run(ctx, cell+[]string{"", "", segfault}[i%3]); err != nil {
			return err
		}
		if i%7 == 0 {
			if err := h.CopySession(ctx, id, id+"-copy"); err != nil {
				return err
			}
			if err := h.CloseSession(ctx, id+"-copy"); err != nil {
				return err
			}
		}
		return h.CloseSession(ctx, id)
	})
}
