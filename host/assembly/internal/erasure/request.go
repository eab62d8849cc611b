package erasure

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// atOnce is how many writes are under way together, so that they share entries and transactions.
	atOnce = 32
	// progressPoll is how often a request looks at the reports, and at the members, whose changes nothing announces.
	progressPoll = 50 * time.Millisecond
)

// progress is how far the members have come with some erasures.
type progress struct {
	working, away []string // the names of the live nodes and of the other nodes that haven't done them
	failed        []member // the live nodes that have tried
}

// Erase blocks until no live node's data directory has a byte of some sessions, which have ended. It returns the names of the nodes
// that are down, and that erase them when they are back. prefix begins all ids of a caller that reaches only its own sessions, and
// is empty for an operator.
func (e *Eraser) Erase(ctx context.Context, prefix string, sessions []string) (away []string, _ error) {
	if e.cfg.Registry == nil {
		return nil, e.eraseAlone(ctx, sessions)
	}
	request := rand.Text()
	if err := e.record(ctx, request, prefix, sessions); err != nil {
		return nil, err
	}
	return e.await(ctx, request)
}

// Each calls do for all items, some at a time. The first error ends the other calls' context, and is returned.
func Each[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for _, item := range items {
		group.Go(func() error { return do(ctx, item) })
	}
	return group.Wait()
}

func (e *Eraser) eraseAlone(ctx context.Context, sessions []string) (failure error) {
	for _, step := range e.cfg.Steps {
		failure = errors.Join(failure, step.run(ctx, sessions))
	}
	if failure != nil {
		return errFailed([]member{{name: e.cfg.Node, report: report{Error: oneLine(failure)}}})
	}
	return nil
}

func (e *Eraser) record(ctx context.Context, request, prefix string, sessions []string) error {
	var values [][]byte
	for some := range slices.Chunk(sessions, sessionsPerRecord) {
		value, _ := json.Marshal(some) // Each text has an encoding.
		values = append(values, value)
	}
	release, err := e.quota.reserve(prefix, values, func() []replicated.Record { return e.cfg.Registry.ListRecords(erasuresTable) })
	if err != nil {
		return err
	}
	defer release()
	err = Each(ctx, values, func(ctx context.Context, value []byte) error {
		_, err := e.cfg.Registry.Records().Put(ctx, erasuresTable, request+rand.Text(), value, replicated.Absent)
		return err
	})
	if err != nil {
		return errNotRecorded(err)
	}
	return nil
}

func (e *Eraser) await(ctx context.Context, request string) (away []string, _ error) {
	isOthers := func(r replicated.Record) bool { return !strings.HasPrefix(r.Key, request) }
	hasNames := func(r replicated.Record) bool { return len(r.Value) > 0 }
	for {
		own := slices.DeleteFunc(e.cfg.Registry.ListRecords(erasuresTable), isOthers)
		p := e.progressOf(own)
		switch {
		case len(p.working) > 0:
		case len(p.failed) > 0:
			return nil, errFailed(p.failed)
		case len(p.away) > 0 || !slices.ContainsFunc(own, hasNames): // The names must stay for a node that is away.
			return p.away, nil
		}
		if !sleep.For(ctx, progressPoll) {
			return nil, errUnfinished(ctx, p.working)
		}
	}
}

func (e *Eraser) progressOf(erasures []replicated.Record) (p progress) {
	latest := latestOf(erasures)
	for _, m := range e.members() {
		switch {
		case m.Done >= latest:
		case !m.isLive:
			p.away = append(p.away, m.name)
		case m.Tried >= latest:
			p.failed = append(p.failed, m)
		default:
			p.working = append(p.working, m.name)
		}
	}
	return p
}

func errNotRecorded(err error) error {
	e := errdefs.Wrap(errdefs.ReasonOf(err), err, "the sessions are closed, and not erased")
	e.Hint = "repeat the erasure"
	if e.Reason == errdefs.QueueFull {
		e.Hint = "too many erasures wait for a node that `snakepit status` names; mend or remove that node, and repeat the erasure"
	}
	return e
}

// errFailed tells only operators the causes, which may quote paths and the database.
func errFailed(nodes []member) error {
	var names, causes []string
	for _, m := range nodes {
		names = append(names, m.name)
		causes = append(causes, "node "+m.name+" may still have their data in "+m.Error)
	}
	e := errdefs.New(errdefs.Conflict, "the sessions are closed, but %s", strings.Join(causes, "; and "))
	e.Public = "the sessions are closed, but these nodes may still have their data, and need an operator: " + list(names)
	e.MayHaveRun, e.Hint = true, "each node keeps trying; mend the cause, and repeat the erasure to learn when it's complete"
	return e
}

func errUnfinished(ctx context.Context, working []string) error {
	when := "before the sessions' names had left the registry"
	if len(working) > 0 {
		when = "before these nodes had erased the sessions: " + list(working)
	}
	e := errdefs.New(errdefs.ReasonOf(ctx.Err()), "the wait has ended %s", when)
	e.MayHaveRun, e.Hint = true, "the erasure goes on; repeat it to learn when it's complete"
	return e
}
