package bucket

import (
	"context"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// lookEvery is how often a node looks whether a backup is due.
	lookEvery = 250 * time.Millisecond
	// retryAfter is the longest pause after a backup has failed.
	retryAfter = time.Minute
	// minOverdue is how long a backup may take without a warning, if the interval is shorter.
	minOverdue = 15 * time.Second
)

// outcome is the registry's record of the latest backup to one backup_dir, whichever node has written it.
type outcome struct {
	Ended    time.Time `json:"ended"`
	Node     string    `json:"node"`
	Failed   bool      `json:"failed"`  // no backup was written
	Trouble  string    `json:"trouble"` // ends a sentence about the backup; empty: all went well
	LastGood time.Time `json:"last_good"`
}

// Run writes each backup that is due, unless another node does, until ctx ends.
func (w *Writer) Run(ctx context.Context) {
	for w.isScheduled() && sleep.For(ctx, lookEvery) {
		err := w.writeIfDue(ctx)
		if err == nil || ctx.Err() != nil {
			w.lockErr.Store(nil)
			continue
		}
		if w.lockErr.Swap(&err) == nil {
			w.cfg.Log.Error("no backup was written; the host goes on trying", "error", err)
		}
		sleep.For(ctx, renewEvery)
	}
}

// Warning says what is wrong with the scheduled backups; empty: nothing. It doesn't block, and w may be nil.
func (w *Writer) Warning() string {
	if w == nil || !w.isScheduled() {
		return ""
	}
	o := w.outcome()
	due := w.started
	if !o.Ended.IsZero() {
		due = o.Ended.Add(w.cfg.Interval)
	}
	switch err := w.lockErr.Load(); {
	case err != nil:
		o.Trouble = fmt.Sprintf("wasn't written: %v", *err)
	case o.Trouble != "":
	case time.Since(due) > max(w.cfg.Interval, minOverdue):
		o.Trouble = fmt.Sprintf("was due %s ago and isn't finished: the store may be slow", age(due))
	default:
		return ""
	}
	lastGood := "this cluster knows of no good backup there"
	if !o.LastGood.IsZero() {
		lastGood = fmt.Sprintf("the last good backup is %s old", age(o.LastGood))
	}
	return fmt.Sprintf("the latest backup to %s %s; %s", w.cfg.Dir, o.Trouble, lastGood)
}

func age(t time.Time) time.Duration { return max(0, time.Since(t).Round(time.Second)) }

func (w *Writer) isScheduled() bool { return w.cfg.Dir != files.BucketURL{} }

func (w *Writer) outcome() outcome {
	o, _ := readRecord[outcome](w.cfg.Registry, w.cfg.Dir.String())
	return o
}

func (w *Writer) isDue() bool {
	o, pause := w.outcome(), w.cfg.Interval
	if o.Failed {
		pause = min(pause, retryAfter)
	}
	if o.Failed && o.Node == w.cfg.Node { // Another node goes first, since its key or its network may work.
		pause += time.Second
	}
	return time.Since(o.Ended).Abs() >= pause // A wrong clock may have left a time in the future.
}

// writeIfDue returns only the errors of the registry. The outcome has those of the backup.
func (w *Writer) writeIfDue(ctx context.Context) error {
	if !w.isDue() {
		return nil
	}
	_, generation := w.cfg.Source.Identity()
	return withLock(ctx, w.cfg.Registry, generation, func(ctx context.Context, l *lock) error {
		if !w.isDue() {
			return nil
		}
		r, err := w.write(ctx, l, w.cfg.Dir, w.cfg.Memory, &Progress{})
		return w.noteOutcome(ctx, r, err)
	})
}

// noteOutcome tells all nodes how a backup has ended, unless it was cancelled. It logs the first trouble and its end.
func (w *Writer) noteOutcome(ctx context.Context, r Report, failure error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	before := w.outcome()
	o := outcome{Ended: time.Now(), Node: w.cfg.Node, Failed: failure != nil, LastGood: before.LastGood}
	switch {
	case o.Failed:
		o.Trouble = fmt.Sprintf("wasn't written by %s: %v", o.Node, failure)
	case r.Lacks != "":
		o.Trouble = "lacks " + r.Lacks
	case r.Unpruned != "":
		o.LastGood, o.Trouble = r.Began, "was written, but old backups can't be removed: "+r.Unpruned
	default:
		o.LastGood = r.Began
	}
	switch {
	case o.Trouble != "" && (before.Trouble == "" || o.Failed != before.Failed):
		w.cfg.Log.Error("the latest backup "+o.Trouble, "backup_dir", w.cfg.Dir.String())
	case o.Trouble == "" && before.Trouble != "":
		w.cfg.Log.Error("backups are written again")
	}
	return writeRecord(ctx, w.cfg.Registry, w.cfg.Dir.String(), o, replicated.AnyVersion)
}
