package confined

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/proc"
)

func TestEachSecondOfCPUTimeCountsOnce(t *testing.T) {
	t.Parallel()
	p := func(pid int, own, reaped time.Duration) process {
		return process{ID: proc.ID{PID: -pid}, own: own * time.Second, reaped: reaped * time.Second}
	}
	var meter cpuMeter
	for _, step := range []struct {
		what    string
		members []process
		want    time.Duration
	}{
		{"the first reading", []process{p(1, 1, 0), p(2, 5, 0)}, 6},
		{"nobody waits for a child, and the next one runs", []process{p(1, 1, 0), p(3, 4, 0)}, 4},
		{"that one runs on", []process{p(1, 1, 0), p(3, 5, 0)}, 1},
		{"it's reaped after another second", []process{p(1, 1, 6)}, 1},
		{"a child lives between two readings", []process{p(1, 1, 8), p(4, 9, 0)}, 11},
		{"a child is reaped just after its parent was read", []process{p(1, 1, 8)}, 0},
		{"the parent shows its time", []process{p(1, 1, 17)}, 0},
	} {
		if got := meter.advance(step.members); got != step.want*time.Second {
			t.Errorf("%s: got %s, want %d s", step.what, got, step.want)
		}
	}
}

// FuzzNames puts any name of a process into its stat line, and any name of a file into a line of its maps.
func FuzzNames(f *testing.F) {
	f.Add("a) R 1 2 3")
	f.Add("/dev/zero")
	f.Fuzz(func(t *testing.T, name string) {
		got, ok := parseProcess(42, []byte("42 ("+name+") S 7 8 9 0 -1 4194560 1 0 0 0 3 4 5 6 20 0 2 0 987654 1 2 3"))
		want := process{ID: proc.ID{PID: 42, Start: 987654}, parent: 7, session: 9, threads: 2, own: 7 * tick, reaped: 11 * tick}
		if !ok || got != want {
			t.Errorf("got %+v", got)
		}
		h := holdings{seen: map[inode]bool{}}
		for range 2 {
			h.addMapping("1000-3000 rw-s 00001000 fd:01 12   /tmp/private/"+name+" (deleted)\n", func() []string { return []string{"private"} })
		}
		if h.unlinked != 0x3000 || h.kernel != 0 {
			t.Errorf("got %+v", h)
		}
	})
}
