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
	w := &Watchdog{hasServed: true, tasks: 1, measureAt: time.Now()}
	var own time.Duration
	for probe := 1; probe <= 5; probe++ {
		own += tick / 5
		w.noteUse([]process{{threads: 1, own: own}})
		if got := w.mustMeasure(w.measureAt); got != (probe == 5) {
			t.Errorf("after probe %d: got %t", probe, got)
		}
	}
}
