//go:build integration && linux

// The model of TestMemoryKeepsItsPromisesUnderFaults. Each call appends its own number to a list,
// and adds it to an array in place. The workers write down each run, and after each fault the model
// compares that with the callers' answers:
//
//   - No call runs twice. Each list is a prefix of the last one plus the new number, and the array
//     agrees with it.
//   - With sync no answered call is missing. With async one may be missing only if take_loss() gives
//     a loss.
//   - An exact count is at least the number of missing answered calls. No count is above the number
//     of missing runs.

package failover_test

import (
	byteorder "encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
)

// tallyRows is ROWS of tally.py.
const tallyRows = 64

// tallyRun is what tally.py wrote down of one run of add.
type tallyRun struct {
	Session  string     `json:"session"`
	N        int        `json:"n"`
	Previous int        `json:"previous"` // the entry before N in the list; 0: none
	Length   int        `json:"length"`
	Checksum uint32     `json:"checksum"`
	ArraySum int        `json:"array_sum"`
	Loss     *tallyLoss `json:"loss"`
	IsLoaded bool       `json:"is_loaded"`
	PID      int        `json:"pid"`
	Parent   int        `json:"parent"`
}

type tallyLoss struct {
	Calls   int  `json:"calls"`
	IsExact bool `json:"is_exact"`
}

// tallyHistory is all that is known of one session. No two of its calls have the same number.
type tallyHistory struct {
	isSync   bool
	runs     []tallyRun     // in the order in which they ran
	answered map[int]uint32 // the checksum that each answered call gave
	denied   map[int]error  // calls whose errors said that they hadn't run
}

// tallyCounts say what a history has put to the test.
type tallyCounts struct {
	answered, missing int // calls
	exact, inexact    int // losses
	loads, wakes      int // of checkpoints; a wake is a load by the same worker, without a loss
}

// moment is the memory that the model expects after a run.
type moment struct {
	n, index int // index is the run's place in tallyHistory.runs
	checksum uint32
	arraySum int
}

func (m moment) after(n, index int) moment {
	entry := byteorder.LittleEndian.AppendUint64(nil, uint64(n))
	return moment{n, index, crc32.Update(m.checksum, crc32.IEEETable, entry), m.arraySum + n*(n%tallyRows+1)}
}

// check returns the first thing that the history has and the manual forbids, and adds to counts.
func (h *tallyHistory) check(counts *tallyCounts) error {
	visible, err := h.visibleRuns()
	if err != nil {
		return err
	}
	list := []moment{{index: -1}} // list[i] is the memory when it had i entries
	for index, r := range h.runs {
		if !visible[r.N] {
			continue
		}
		if r.Length < 1 || r.Length > len(list) || list[r.Length-1].n != r.Previous {
			return fmt.Errorf("call %d found a list that ends with %d, which is no prefix of the last list", r.N, r.Previous)
		}
		found := list[r.Length-1]
		want := found.after(r.N, index)
		if r.Checksum != want.checksum {
			return fmt.Errorf("the list of call %d doesn't have the calls that led to it", r.N)
		}
		if r.ArraySum != want.arraySum {
			return fmt.Errorf("the array of call %d disagrees with its list", r.N)
		}
		if err := h.checkLoss(r, h.runs[found.index+1:index], counts); err != nil {
			return fmt.Errorf("call %d went on from call %d: %w", r.N, r.Previous, err)
		}
		if r.IsLoaded {
			counts.loads++
		}
		if r.IsLoaded && r.Loss == nil && found.index >= 0 && h.runs[found.index].PID == r.PID {
			counts.wakes++
		}
		list = append(list[:r.Length], want)
	}
	counts.answered += len(h.answered)
	return nil
}

// visibleRuns returns the answered calls, and the calls that their lists had. Any other run has left no
// trace for a caller, such as one on a node that had lost the session.
func (h *tallyHistory) visibleRuns() (map[int]bool, error) {
	byNumber := map[int]tallyRun{}
	for _, r := range h.runs {
		if _, isRepeat := byNumber[r.N]; isRepeat {
			return nil, fmt.Errorf("call %d ran twice", r.N)
		}
		if err := h.denied[r.N]; err != nil {
			return nil, fmt.Errorf("call %d ran, and its error denied that: %w", r.N, err)
		}
		byNumber[r.N] = r
	}
	visible := map[int]bool{}
	for n, checksum := range h.answered {
		if r, hasRun := byNumber[n]; !hasRun || r.Checksum != checksum {
			return nil, fmt.Errorf("call %d got an answer that no run gave", n)
		}
		for ; n != 0 && !visible[n]; n = byNumber[n].Previous {
			visible[n] = true
		}
	}
	return visible, nil
}

// checkLoss compares what a run was told with the runs that its list skips. A host may or may not have
// seen the end of a run that got no answer, so a true count is between the answered runs and all runs.
func (h *tallyHistory) checkLoss(r tallyRun, skipped []tallyRun, counts *tallyCounts) error {
	answered := 0
	for _, s := range skipped {
		if _, ok := h.answered[s.N]; ok {
			answered++
		}
	}
	switch {
	case answered > 0 && h.isSync:
		return fmt.Errorf("%d answered calls are missing in spite of sync", answered)
	case answered > 0 && r.Loss == nil:
		return fmt.Errorf("%d answered calls are missing, and take_loss gave nothing", answered)
	case r.Loss == nil:
		return nil
	case r.Loss.Calls > len(skipped):
		return fmt.Errorf("take_loss counted %d calls, and only %d are missing", r.Loss.Calls, len(skipped))
	case r.Loss.IsExact && r.Loss.Calls < answered:
		return fmt.Errorf("take_loss counted exactly %d calls, and %d answered ones are missing", r.Loss.Calls, answered)
	case r.Loss.IsExact:
		counts.exact++
	default:
		counts.inexact++
	}
	counts.missing += answered
	return nil
}

// plantedHistory has an answered call for each list. A list ends with the call's own number.
func plantedHistory(lists ...[]int) *tallyHistory {
	h := &tallyHistory{answered: map[int]uint32{}, denied: map[int]error{}}
	for _, list := range lists {
		var before, now moment
		for _, n := range list {
			before, now = now, now.after(n, 0)
		}
		h.runs = append(h.runs, tallyRun{N: now.n, Previous: before.n, Length: len(list), Checksum: now.checksum, ArraySum: now.arraySum})
		h.answered[now.n] = now.checksum
	}
	return h
}

func TestModelOfMemoryFindsPlantedFaults(t *testing.T) {
	t.Parallel()
	const afterLoss = 3
	for want, plant := range map[string]func(h *tallyHistory){
		"":                  func(*tallyHistory) {},
		"in spite of sync":  func(h *tallyHistory) { h.isSync = true },
		"gave nothing":      func(h *tallyHistory) { h.runs[afterLoss].Loss = nil },
		"counted exactly 1": func(h *tallyHistory) { h.runs[afterLoss].Loss.Calls = 1 },
		"only 2 are":        func(h *tallyHistory) { h.runs[afterLoss].Loss = &tallyLoss{Calls: 3} },
		"disagrees":         func(h *tallyHistory) { h.runs[afterLoss].ArraySum++ },
		"ran twice":         func(h *tallyHistory) { h.runs = append(h.runs, h.runs[0]) },
		"denied":            func(h *tallyHistory) { h.denied[2] = errors.New("no quorum") },
		"no run gave":       func(h *tallyHistory) { h.runs = slices.Delete(h.runs, 2, 3) },
		"led to it":         func(h *tallyHistory) { h.runs[0].Checksum, h.answered[1] = 7, 7 },
		"no prefix":         func(h *tallyHistory) { h.runs[afterLoss+1].Previous = 2 },
	} {
		h := plantedHistory([]int{1}, []int{1, 2}, []int{1, 2, 3}, []int{1, 4}, []int{1, 4, 5})
		h.runs[afterLoss].Loss = &tallyLoss{Calls: 2, IsExact: true}
		plant(h)
		if err := h.check(&tallyCounts{}); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the model says %v, want %q", err, want)
		}
	}
}
