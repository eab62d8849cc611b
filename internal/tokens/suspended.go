package tokens

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Confirm implements [Admin].
func (s *Set) Confirm(ctx context.Context, all []string) error {
	s.readTables()
	known := s.state.Load()
	for _, name := range all {
		if _, isShared := known.Shared[name]; !isShared && !slices.Contains(known.suspendedNames(), name) {
			e := errdefs.New(errdefs.InvalidArguments, "no token %q is suspended; none was confirmed", names.Cut(name))
			e.Hint = "`snakepit token list` shows the tokens"
			return e
		}
	}
	defer s.spread(ctx)
	for _, name := range all {
		e, isInBackup := known.Suspended[name]
		tied, isTied := known.Tied[name]
		if isReplaced := isTied && tied.ID != e.ID; isInBackup && !isReplaced {
			if err := s.tables.share(ctx, e, known); err != nil {
				return err
			}
		}
		s.update(func(next *state) { maps.DeleteFunc(next.Doubted, func(_ id, n string) bool { return n == name }) })
	}
	return nil
}

// Suspend suspends the tokens that a stopped node knows, before a restore. Other nodes may have revoked them since it last ran.
// A single host knows all revocations, and keeps its tokens.
func (d DataDir) Suspend() error {
	s, _ := d.load() // A damaged file has no tokens.
	if !s.IsNode {
		return nil
	}
	files, _ := access.List(d.Folder()) // A wrong file gives no rights.
	for _, t := range files {
		s.Doubted[idOf(t)] = t.Name
	}
	clear(s.Shared)
	return d.save(s)
}

func (s *state) isDoubted(t access.Token) bool { return s.Doubted[idOf(t)] != "" }

// suspendedNames is sorted.
func (s *state) suspendedNames() []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(s.Suspended)), maps.Values(s.Doubted))
	slices.Sort(all)
	return slices.Compact(all)
}

// Confirm implements [Admin], and always fails.
func (d DataDir) Confirm(context.Context, []string) error { return d.errNoHost("confirm tokens") }

// dropSettled forgets the suspended tokens that are confirmed or replaced.
func (s *state) dropSettled() {
	maps.DeleteFunc(s.Suspended, func(name string, _ entry) bool {
		_, isShared := s.Shared[name]
		return isShared
	})
	maps.DeleteFunc(s.Doubted, func(token id, name string) bool { return s.Shared[name].ID == token })
}

// sweepSuspended deletes the records of the suspended tokens that are confirmed or revoked.
func (t tables) sweepSuspended(ctx context.Context, s *state) error {
	for name, e := range t.entries(replicated.SuspendedTokens) {
		if _, isShared := s.Shared[name]; !isShared && !s.hasEnded(e) {
			continue
		}
		if err := t.remove(ctx, replicated.SuspendedTokens, name); err != nil {
			return err
		}
	}
	return nil
}

func (s *state) suspensionWarnings() []string {
	all := s.suspendedNames()
	if len(all) == 0 {
		return nil
	}
	const text = "%d tokens of a restored backup, such as %s, are suspended, since their later revocations are lost: check `snakepit token list`, and run `snakepit token confirm`"
	return []string{fmt.Sprintf(text, len(all), all[0])}
}
