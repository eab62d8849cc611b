package erasure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// retryEvery is how often a node looks at open erasures that no write has moved on.
	retryEvery = 3 * time.Second
	// A node rests restFactor times as long as its last round has taken, and at least minRest. So a flood of erasures
	// gets a quarter of its time.
	restFactor = 3
	minRest    = 100 * time.Millisecond
)

// Registry is what an erasure needs of a cluster.Node.
type Registry interface {
	ID() string
	Members() []fsm.Member
	Records() replicated.RecordStore
	ListRecords(table string) []replicated.Record
	Scrub(ctx context.Context) error
}

// Step erases one place in a node's data directory.
type Step struct {
	Place string // for messages
	// Erase blocks until the place has no byte of some sessions, which have ended. After an error or a crash it's called again.
	Erase func(ctx context.Context, sessions []string) error
}

// Config describes an Eraser.
type Config struct {
	Registry Registry // nil: the host keeps its registry in memory, and has no other nodes
	Node     string   // this node's name
	Steps    []Step
	Log      hclog.Logger
}

// Eraser is one node's part in all erasures.
type Eraser struct {
	cfg     Config
	quota   quota
	trouble atomic.Pointer[string] // why this node's last round has failed

	// Only Run uses these. They are the versions up to which each step, and the registry's scrub, has succeeded since the start.
	stepped  []uint64
	scrubbed uint64
}

// New starts nothing.
func New(cfg Config) *Eraser {
	return &Eraser{cfg: cfg, quota: quota{writing: map[string]int{}}, stepped: make([]uint64, len(cfg.Steps))}
}

// Run does this node's part until ctx ends. It needs a registry that has caught up.
func (e *Eraser) Run(ctx context.Context) {
	records := e.cfg.Registry.Records()
	for ctx.Err() == nil {
		asked, reported := records.Changed(erasuresTable), records.Changed(reportsTable)
		began, open := time.Now(), e.cfg.Registry.ListRecords(erasuresTable)
		hasWorked, err := e.round(ctx, open)
		rest := max(minRest, restFactor*time.Since(began))
		if err := errors.Join(err, e.advance(ctx, open)); err != nil {
			e.cfg.Log.Debug("a write for an erasure is tried again later", "error", err)
		}
		if hasWorked {
			sleep.For(ctx, rest)
		}
		var again <-chan time.Time
		if len(open) > 0 {
			again = time.After(retryEvery)
		}
		select {
		case <-asked:
		case <-reported:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// Warnings says what keeps erasures from ending. It doesn't block.
func (e *Eraser) Warnings() (all []string) {
	if e.cfg.Registry == nil {
		return nil
	}
	if trouble := e.trouble.Load(); trouble != nil && *trouble != "" {
		all = append(all, "this node may still have data of erased sessions: "+*trouble)
	}
	if away := e.progressOf(e.cfg.Registry.ListRecords(erasuresTable)).away; len(away) > 0 {
		all = append(all, "nodes that are down erase sessions when they are back: "+list(away))
	}
	return all
}

// round does what the open erasures still ask of this node, and reports that. Its error is that of the report's write.
func (e *Eraser) round(ctx context.Context, open []replicated.Record) (hasWorked bool, _ error) {
	last, latest := e.reportOf(e.cfg.Registry.ID()), latestOf(open)
	if latest <= last.Done {
		return false, nil
	}
	next := report{Done: latest}
	if err := e.eraseHere(ctx, open, last.Done); err != nil {
		next = report{Done: last.Done, Tried: latest, Error: oneLine(err)}
	}
	e.trouble.Store(&next.Error)
	if next == last || ctx.Err() != nil {
		return true, nil //nolint:nilerr // A host that stops has nothing to report.
	}
	if next.Error != "" {
		e.cfg.Log.Error("this node may still have data of erased sessions, and keeps trying", "error", next.Error)
	}
	value, _ := json.Marshal(next) // Each field has an encoding.
	_, err := e.cfg.Registry.Records().Put(ctx, reportsTable, e.cfg.Registry.ID(), value, replicated.AnyVersion)
	return true, err
}

// eraseHere goes on after a step's error. A step that has succeeded isn't repeated, since a new session may have an erased id by now.
func (e *Eraser) eraseHere(ctx context.Context, open []replicated.Record, done uint64) (failure error) {
	latest := latestOf(open)
	for i, step := range e.cfg.Steps {
		if err := step.run(ctx, sessionsAfter(open, max(done, e.stepped[i]))); err != nil {
			failure = errors.Join(failure, err)
			continue
		}
		e.stepped[i] = latest
	}
	if e.scrubbed < latest {
		if err := e.cfg.Registry.Scrub(ctx); err != nil {
			return errors.Join(failure, fmt.Errorf("the registry: %w", err))
		}
		e.scrubbed = latest
	}
	return failure
}

func (s Step) run(ctx context.Context, sessions []string) error {
	if len(sessions) == 0 {
		return nil
	}
	if err := s.Erase(ctx, sessions); err != nil {
		return fmt.Errorf("%s: %w", s.Place, err)
	}
	return nil
}

// advance moves the erasures on that all members have done. Only the first live member does so, to spare the others' writes.
func (e *Eraser) advance(ctx context.Context, open []replicated.Record) error {
	members, records := e.members(), e.cfg.Registry.Records()
	if first := slices.IndexFunc(members, func(m member) bool { return m.isLive }); members[first].id != e.cfg.Registry.ID() {
		return nil
	}
	var writes []func(context.Context) error
	for _, r := range open {
		switch {
		case slices.ContainsFunc(members, func(m member) bool { return m.Done < r.Version }):
		case len(r.Value) == 0:
			writes = append(writes, func(ctx context.Context) error { return records.Delete(ctx, erasuresTable, r.Key, r.Version) })
		default:
			writes = append(writes, func(ctx context.Context) error {
				_, err := records.Put(ctx, erasuresTable, r.Key, nil, r.Version)
				return err
			})
		}
	}
	for _, r := range records.List(reportsTable) {
		if !slices.ContainsFunc(members, func(m member) bool { return m.id == r.Key }) {
			writes = append(writes, func(ctx context.Context) error { return records.Delete(ctx, reportsTable, r.Key, r.Version) })
		}
	}
	return Each(ctx, writes, func(ctx context.Context, write func(context.Context) error) error { return write(ctx) })
}
