package confined

import (
	"bufio"
	"io"
	"os/exec"
	"testing"
	"time"
)

func TestSandboxThatHardlyRunsIsMeasuredLater(t *testing.T) {
	t.Parallel()
	cat := exec.CommandContext(t.Context(), "cat")
	in, _ := cat.StdinPipe() // Start fails if these have
	out, _ := cat.StdoutPipe()
	if err := cat.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cat.Wait() }) // the context has ended it

	w, echoes := NewWatchdog(Config{}), bufio.NewReader(out)
	w.NoteCall()
	// echo lets the process run for some microseconds. Its clock may lack the last answer.
	echo := func() []process {
		for range 3 {
			_, _ = io.WriteString(in, "\n") // the read fails if this has
			if _, err := echoes.ReadString('\n'); err != nil {
				t.Fatal(err)
			}
		}
		p, _ := readProcess(cat.Process.Pid)
		return []process{p}
	}
	members := echo()
	for range 2 {
		w.measureAt = time.Time{}
		if err := w.look(t.Context(), members); err != nil {
			t.Fatal(err)
		}
	}
	if w.mustMeasure(time.Now().Add(time.Hour)) {
		t.Error("a sandbox in which nothing has run is measured")
	}
	w.noteUse(echo())
	if !w.mustMeasure(time.Now().Add(maxPause + faintPause)) {
		t.Error("a sandbox that has run isn't measured")
	}
}

func TestProbesAloneCauseFewMeasurings(t *testing.T) {
	t.Parallel()
	const interval = 2 * time.Second
	for _, c := range []struct {
		probe        time.Duration
		isSupervised bool
		want         int // the first probe after which the sandbox is measured
	}{
		{tick / 100, false, int(faintPause / interval)},
		{tick / 2, false, 2},
		{tick / 2, true, 0},
	} {
		w := &Watchdog{cfg: Config{Supervised: c.isSupervised}, hasServed: true, tasks: 1, measureAt: time.Now()}
		var got int
		for probe := 1; probe <= 100 && got == 0; probe++ {
			ran := time.Duration(probe) * c.probe
			w.noteUse([]process{{threads: 1, own: ran.Truncate(tick), exact: ran}})
			if w.mustMeasure(w.measureAt.Add(time.Duration(probe) * interval)) {
				got = probe
			}
		}
		if got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestChildThatLivesBetweenTwoLooksCausesAMeasuring(t *testing.T) {
	t.Parallel()
	w := &Watchdog{hasServed: true, tasks: 1, measureAt: time.Now()}
	w.noteUse([]process{{threads: 1, reaped: tick}})
	if !w.mustMeasure(w.measureAt) {
		t.Error("the sandbox isn't measured")
	}
}
