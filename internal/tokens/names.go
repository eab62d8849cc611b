package tokens

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// namesTable has an empty record for each name that a token has had on any node. Sessions, jobs and results
// carry that name as their prefix, and outlive the token.
const namesTable = "token-names"

// HasName reports whether a token has a name now, or has ever had it. It doesn't block.
func (s *Set) HasName(name string) bool {
	return (*s.present.Load())[name] || s.state.Load().hasHad(name)
}

func (s *state) hasHad(name string) bool {
	_, isRevoked := s.Ended[name]
	return s.Names[name] || (isRevoked && names.Valid(name))
}

// checkName refuses a name under which a new token would get what others have stored, unless that is asked for.
// isPresent says that a token has the name now, which Create deals with.
func checkName(t New, isPresent bool, hasData func(name string) bool) error {
	if t.Inherits || isPresent || !hasData(t.Name) {
		return nil
	}
	e := errdefs.New(errdefs.Exists, "the name %s is used: an earlier token has had it, or sessions begin with %s/; a new token would get that data", t.Name, t.Name)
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
