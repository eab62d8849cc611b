package tokens

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// namesTable has an empty record for each name that a token has had on any node. Sessions, jobs and results
// carry that name as their prefix, and outlive the token.
const namesTable = "token-names"

// HasName reports whether a token has a name now, or has ever had it. It doesn't block.
func (s *Set) HasName(name string) bool {
	return (*s.present.Load())[name] || s.state.Load().Names[name]
}

// refuseUsed fails for a name under which a new token would get what others have stored.
func (s *Set) refuseUsed(ctx context.Context, name string) error {
	if s.state.Load().Names[name] {
		return nameUsed(name)
	}
	hasData, err := s.cfg.HasData(ctx, name)
	switch {
	case hasData:
		return nameUsed(name)
	case err != nil:
		e := errdefs.New(errdefs.Of(err).Reason, "no token was made, since it isn't known whether jobs begin with %s/: %s", name, errdefs.MessageOf(err))
		e.Hint = "try again when the jobs can be read, or take the name as it is with --inherit"
		return e
	}
	return nil
}

func nameUsed(name string) error {
	e := errdefs.New(errdefs.Exists, "the name %s is used: an earlier token has had it, or sessions or jobs begin with %s/; a new token would get that data", name, name)
	e.Hint = "choose another name, or hand the data over with --inherit; `snakepit token rotate` gives a token a new secret"
	return e
}

// publishNames writes the names that the registry lacks.
func (s *Set) publishNames(ctx context.Context) error {
	for name := range s.state.Load().Names {
		if _, found := s.tables.Get(namesTable, name); found {
			continue
		}
		if err := s.tables.put(ctx, namesTable, replicated.Record{Key: name, Version: replicated.AnyVersion}); err != nil {
			return err
		}
	}
	return nil
}
