//go:build integration && linux

package integration_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/census"
)

// The amounts that must level off, each summed over the nodes.
const (
	hostsMemory = iota
	workersMemory
	openDescriptors
	diskSpace
	diskFiles
	soakLevels
)

// soakMargin is the share by which a level may rise, beside its slack.
const soakMargin = 0.1

// soakLevel says how an amount is judged.
type soakLevel struct {
	name        string
	slack       float64
	followsRate bool          // more calls a second mean more live sessions and results
	needsRun    time.Duration // in a shorter run the amount hasn't settled by the middle window
}

func soakLevelsOf() [soakLevels]soakLevel {
	const settled = 15 * time.Minute
	return [soakLevels]soakLevel{
		hostsMemory:     {"MiB in hosts", 10, true, settled},
		workersMemory:   {"MiB in workers", 5, false, settled},
		openDescriptors: {"descriptors", 30, false, 0},
		diskSpace:       {"MiB on disk", 20, true, settled},
		diskFiles:       {"files", 100, true, settled},
	}
}

type soakSample struct {
	at      time.Duration
	counts  soakCounts
	amounts [soakLevels]float64
}

// sample counts the shims among the workers.
func (s *soak) sample(t *testing.T, at time.Duration) soakSample {
	t.Helper()
	now := soakSample{at: at, counts: s.tally.counts()}
	processes, err := census.Take(s.dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range processes {
		kind := workersMemory
		if slices.ContainsFunc(s.nodes, func(m *member) bool { return m.PID == p.PID }) {
			kind = hostsMemory
		}
		now.amounts[kind] += anonymousMiB(p.PID)
		open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.PID)) // none: it has gone
		now.amounts[openDescriptors] += float64(len(open))
	}
	_ = filepath.WalkDir(s.dir, func(path string, _ fs.DirEntry, _ error) error { // Files go away meanwhile.
		var stat syscall.Stat_t
		if syscall.Lstat(path, &stat) == nil {
			now.amounts[diskSpace] += float64(stat.Blocks) * 512 / (1 << 20)
			now.amounts[diskFiles]++
		}
		return nil
	})
	return now
}

// anonymousMiB is zero for a process that has gone.
func anonymousMiB(pid int) float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\nRssAnon:")
	var kib float64
	_, _ = fmt.Sscan(rest, &kib)
	return kib / 1024
}

// line has the rates since an earlier sample.
func (s soakSample) line(before soakSample, sessions int) string {
	seconds := (s.at - before.at).Seconds()
	parts := []string{fmt.Sprintf("%s: %.0f calls/s, %.0f new sessions/s, %d faults, %d sessions", s.at.Round(time.Second),
		float64(s.counts.answered-before.counts.answered)/seconds, float64(s.counts.opened-before.counts.opened)/seconds, s.counts.faults, sessions)}
	for i, level := range soakLevelsOf() {
		parts = append(parts, fmt.Sprintf("%.0f %s", s.amounts[i], level.name))
	}
	return strings.Join(parts, ", ")
}

// soakWindow is a part of a run.
type soakWindow struct {
	rate  float64 // calls a second in its busiest tenth
	peaks [soakLevels]float64
}

// windowOf takes the samples between two shares of the run.
func windowOf(samples []soakSample, from, to float64) (w soakWindow) {
	samples = samples[int(from*float64(len(samples))):int(to*float64(len(samples)))]
	span := max(len(samples)/10, 1)
	for i, last := range samples[span:] {
		first := samples[i]
		w.rate = max(w.rate, float64(last.counts.answered-first.counts.answered)/(last.at-first.at).Seconds())
	}
	for _, s := range samples {
		for i, amount := range s.amounts {
			w.peaks[i] = max(w.peaks[i], amount)
		}
	}
	return w
}

// compareLevels compares the peaks of the last quarter with those of the second, and names the amounts that grow.
// Peaks are compared because logs and stores are cut back in rounds.
func compareLevels(samples []soakSample, length time.Duration) (report string, growing []string) {
	middle, late := windowOf(samples, 0.25, 0.5), windowOf(samples, 0.75, 1)
	// Nodes that get more of their machine later on have more live sessions.
	busier := max(late.rate/middle.rate, 1)
	lines := []string{fmt.Sprintf("from the second quarter, with up to %.0f calls/s, to the last, with up to %.0f:", middle.rate, late.rate)}
	for i, level := range soakLevelsOf() {
		limit, verdict := middle.peaks[i]*(1+soakMargin)+level.slack, "level"
		if level.followsRate {
			limit *= busier
		}
		switch {
		case length < level.needsRun:
			verdict = fmt.Sprint("not judged in less than ", level.needsRun)
		case late.peaks[i] > limit:
			verdict = "GROWS"
			growing = append(growing, level.name)
		}
		lines = append(lines, fmt.Sprintf("%s: %.0f to %.0f, of at most %.0f: %s", level.name, middle.peaks[i], late.peaks[i], limit, verdict))
	}
	return strings.Join(lines, "\n"), growing
}

func judgeLevels(t *testing.T, samples []soakSample, length time.Duration) {
	t.Helper()
	report, growing := compareLevels(samples, length)
	t.Log(report)
	if len(growing) > 0 {
		t.Errorf("these don't level off: %s", strings.Join(growing, ", "))
	}
}

func TestSoakTellsALeakFromRoundsOfCleaningUp(t *testing.T) {
	t.Parallel()
	var samples []soakSample
	for minute := range 60 {
		s := soakSample{at: time.Duration(minute) * time.Minute, counts: soakCounts{answered: 1000 * minute}}
		s.amounts[hostsMemory] = 200 + 1.5*float64(minute)
		s.amounts[workersMemory] = 200 + 20*float64(min(minute, 10))
		s.amounts[openDescriptors] = 300 + 3*float64(minute)
		s.amounts[diskSpace] = 100 * float64(minute%10)
		samples = append(samples, s)
	}
	if report, growing := compareLevels(samples, time.Hour); !slices.Equal(growing, []string{"MiB in hosts", "descriptors"}) {
		t.Error(report)
	}
}
