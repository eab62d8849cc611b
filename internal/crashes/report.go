package crashes

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/stacks"
)

const (
	// Folder is the name of the folder in a data directory.
	Folder = "crashes"

	maxReports = 100
	maxCalls   = 64
	maxStacks  = 8
)

// Report is what is known about the end of a worker.
type Report struct {
	At      time.Time      `json:"at" doc:"when the worker ended"`
	Worker  string         `json:"worker" doc:"its id"`
	Pool    string         `json:"pool" doc:"its pool"`
	PID     int            `json:"pid" doc:"its process id"`
	Reason  string         `json:"reason" doc:"worker_crashed or worker_hung"`
	Message string         `json:"message" doc:"what happened"`
	Exit    string         `json:"exit" doc:"the signal or the exit code"`
	Memory  uint64         `json:"rss_bytes" doc:"the last sample of its resident memory"`
	Calls   []Call         `json:"calls" doc:"the calls that it had, the oldest first; at most 64"`
	Stacks  []driver.Stack `json:"stacks" doc:"the threads that ran the adapter's code; at most 8"`
	Log     []string       `json:"log" doc:"the last lines of its standard error"`
}

// Call is a call that has ended with its worker.
type Call struct {
	ID            string  `json:"id" doc:"the call's id"`
	Tool          string  `json:"tool" doc:"its tool"`
	Session       string  `json:"session,omitempty" doc:"its session"`
	ArgumentBytes int     `json:"argument_bytes" doc:"the size of its encoded arguments"`
	Seconds       float64 `json:"seconds" doc:"for how long the worker had it"`
}

// Write adds a report, and removes the oldest ones.
func Write(dir string, r Report) error {
	r.Calls = first(r.Calls, maxCalls)
	r.Log = first(r.Log, len(r.Log))
	r.Stacks = slices.Clone(r.Stacks)
	slices.SortStableFunc(r.Stacks, func(a, b driver.Stack) int { return strings.Compare(a.Thread, b.Thread) }) // "Current thread" first
	r.Stacks = first(r.Stacks, maxStacks)
	for i, s := range r.Stacks {
		r.Stacks[i].Frames = stacks.Trim(s.Frames)
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	defer prune(dir)
	path := filepath.Join(dir, fmt.Sprintf("%s-%d", r.At.UTC().Format("20060102T150405.000000"), r.PID))
	return files.Replace(path+".json", text, files.Options{Temp: path, Sync: files.SyncNothing})
}

// first copies up to n items. The copy is never nil, so that it's a list in JSON.
func first[T any](all []T, n int) []T { return append([]T{}, all[:min(len(all), n)]...) }

func prune(dir string) {
	entries, _ := os.ReadDir(dir) // the next report tries again
	for _, e := range entries[:max(len(entries)-maxReports, 0)] {
		_ = os.Remove(filepath.Join(dir, e.Name())) // another writer may have been first
	}
}

// Read returns the reports, the newest first.
func Read(dir string) ([]Report, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	all := []Report{}
	for _, e := range slices.Backward(entries) {
		if filepath.Ext(e.Name()) != ".json" {
			continue // Write hasn't finished it
		}
		if r, err := readReport(filepath.Join(dir, e.Name())); err == nil {
			all = append(all, r)
		}
	}
	return all, nil
}

func readReport(path string) (r Report, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return r, err
	}
	err = json.Unmarshal(text, &r)
	return r, err
}
