//go:build integration && linux

package integration_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// buffers calls the tools of buffers.py.
type buffers struct {
	t      *testing.T
	client *client.Client
	dice   *rand.Rand
}

type bufferState struct {
	PID    int    `json:"pid"`
	Digest string `json:"digest"`
}

func (b buffers) try(way string, spoils bool) (bufferState, error) {
	args := map[string]any{"way": way, "seed": b.dice.IntN(1 << 30), "spoils": spoils}
	return snakepit.Call[bufferState](b.t.Context(), b.client, "step", args, snakepit.Session("s"))
}

func (b buffers) step(ways ...string) (last bufferState) {
	b.t.Helper()
	for _, way := range ways {
		var err error
		if last, err = b.try(way, false); err != nil {
			b.t.Fatalf("%s: %v", way, err)
		}
	}
	return last
}

// settle makes so many calls that the worker trusts the kernel's word on all that it can.
func (b buffers) settle() { b.step("nothing", "nothing", "nothing") }

// Each worker makes one change last, since a later change of the same chunk would store what a checkpoint has missed.
func TestEveryChangeOfALargeBufferOutlivesItsWorker(t *testing.T) {
	t.Parallel()
	seed, _ := strconv.ParseUint(os.Getenv("SNAKEPIT_TEST_SEED"), 10, 64)
	ways := []string{"element", "last", "all", "view", "thread", "read", "proc", "fork", "zap", "remap", "move", "free", "shared", "file", "pin"}
	for _, refuses := range []bool{false, true} {
		t.Run(fmt.Sprint("userfaultfd refused ", refuses), func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			p.adapter(t, "nowatch.py")
			h := p.serve(t, p.adapter(t, "buffers.py"), "--workers", "1", "--data-dir", filepath.Join(p.dir, "data"), "--set", "start=fork")
			b := buffers{t, dial(t, h), rand.New(rand.NewPCG(seed, 1))}
			var want bufferState
			for round := range program.Rounds(len(ways)) + 1 {
				hasList, err := snakepit.Call[bool](t.Context(), b.client, "prepare", map[string]any{"refuses": refuses}, snakepit.Idempotent())
				if err != nil || (refuses && hasList) {
					t.Fatalf("the worker has the kernel's list: %t, %v", hasList, err)
				}
				if round == 0 {
					t.Logf("the worker has the kernel's list: %t", hasList)
				}
				if got := b.step("nothing"); round > 0 && got.Digest != want.Digest {
					t.Fatalf("the change %q of round %d is lost", ways[(round-1)%len(ways)], round-1)
				}
				b.step(ways[b.dice.IntN(len(ways)-3)])
				b.settle()
				want = b.change(ways[round%len(ways)])
				killWorker(t, want.PID)
			}
		})
	}
}

// change changes a buffer in one way, sometimes in a call whose checkpoint fails.
func (b buffers) change(way string) bufferState {
	b.t.Helper()
	if way == "shared" || way == "file" || way == "pin" {
		b.step(way)
		b.settle()
		way = "outside"
	}
	if b.dice.IntN(3) > 0 {
		return b.step(way)
	}
	if _, err := b.try(way, true); errdefs.ReasonOf(err) != errdefs.InvalidResult {
		b.t.Fatalf("a checkpoint that lacks a key gives %v", err)
	}
	return b.step("nothing")
}
