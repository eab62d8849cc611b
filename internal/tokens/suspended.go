package tokens

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Confirm implements [Admin].
func (s *Set) Confirm(ctx context.Context, all []string) error {
	s.readTables()
	known := s.state.Load()
	for _, name := range all {
		_, isSuspended := known.Suspended[name]
		if _, isShared := known.Shared[name]; !isSuspended && !isShared {
			e := errdefs.New(errdefs.InvalidArguments, "no token %q is suspended; none was confirmed", names.Cut(name))
			e.Hint = "`snakepit token list` shows the tokens"
			return e
		}
	}
	defer s.spread(ctx)
	for _, name := range all {
		if e, isSuspended := known.Suspended[name]; isSuspended {
			if err := s.tables.share(ctx, e, known); err != nil {
				return err
			}
		}
	}
	return nil
}

// Confirm implements [Admin], and always fails.
func (d DataDir) Confirm(context.Context, []string) error { return d.errNoHost("confirm tokens") }

// dropSettled forgets the suspended tokens that are confirmed or replaced.
func (s *state) dropSettled() {
	maps.DeleteFunc(s.Suspended, func(name string, _ entry) bool {
		_, isShared := s.Shared[name]
		return isShared
	})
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
	if len(s.Suspended) == 0 {
		return nil
	}
	const text = "%d tokens of a restored backup, such as %s, are suspended, since their later revocations are lost: check `snakepit token list`, and run `snakepit token confirm`"
	return []string{fmt.Sprintf(text, len(s.Suspended), slices.Min(slices.Collect(maps.Keys(s.Suspended))))}
}
