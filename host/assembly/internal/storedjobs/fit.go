package storedjobs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/jobargs"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxKnownSchemas bounds the schemas that are kept as read.
const maxKnownSchemas = 1000

// schemas keeps a submission from reading its tool's schema again.
type schemas struct {
	mu   sync.Mutex // guards read
	read map[tooltypes.Source]schema
}

// schema is what a submission needs of its tool's arguments. The zero value takes any.
type schema struct {
	parameters jobargs.Parameters
	digest     uint64 // is storedCall.Types
}

func (s *schemas) of(t driver.Tool) schema {
	source := sourceOf(t)
	s.mu.Lock()
	defer s.mu.Unlock()
	known, isKnown := s.read[source]
	if isKnown {
		return known
	}
	if s.read == nil || len(s.read) >= maxKnownSchemas {
		s.read = map[tooltypes.Source]schema{}
	}
	s.read[source] = schema{jobargs.ParametersOf(t.InputSchema), tooltypes.Digest(source)}
	return s.read[source]
}

// Misfits names the waiting jobs that fit a pool's tools before a change, and not those after it; empty: there are none.
// Declared schedules don't count.
func (l *Layer) Misfits(ctx context.Context, pool string, before []driver.OfferedTool, after []driver.Tool) (string, error) {
	var found []string
	for _, was := range before {
		check := checkOfChange(was.Tool, after)
		if check == nil {
			continue
		}
		some, err := l.misfitsOf(ctx, pool, was.Name, check)
		if err != nil {
			return "", err
		}
		found = append(found, some...)
	}
	if len(found) == 0 {
		return "", nil
	}
	if len(found) > maxNamedJobs {
		found = append(found[:maxNamedJobs], "and more")
	}
	return fmt.Sprintf("waiting jobs don't fit the new code of pool %s: %s", pool, strings.Join(found, "; ")), nil
}

// checkOfChange returns what refuses the arguments that a tool reads, and that its successor would ignore or refuse. It
// returns nil if there are no such arguments.
func checkOfChange(was driver.Tool, after []driver.Tool) func(args []byte) error {
	i := slices.IndexFunc(after, func(t driver.Tool) bool { return t.Name == was.Name })
	if i < 0 {
		return func([]byte) error { return errdefs.New(errdefs.ToolNotFound, "the tool is gone") }
	}
	now, earlier := jobargs.ParametersOf(after[i].InputSchema), jobargs.ParametersOf(was.InputSchema)
	var change *tooltypes.Change
	if now.Binds() {
		change = tooltypes.ChangeOf(sourceOf(was), sourceOf(after[i]))
	}
	if change == nil && now.TakesAllOf(earlier) {
		return nil
	}
	return func(args []byte) error {
		if earlier.Check(args) != nil {
			return nil //nolint:nilerr // The change isn't what makes it fail.
		}
		if err := now.Check(args); err != nil || change == nil {
			return err
		}
		return change.Check(args)
	}
}

func sourceOf(t driver.Tool) tooltypes.Source {
	return tooltypes.Source{Types: t.Types, InputSchema: t.InputSchema}
}

// misfitsOf returns one more than is named, at most.
func (l *Layer) misfitsOf(ctx context.Context, pool, tool string, check func(args []byte) error) (found []string, _ error) {
	store, err := l.existing(ctx)
	if store == nil {
		return nil, err
	}
	err = store.EachWaiting(ctx, jobstore.Filter{Tool: tool}, func(job jobwire.Job, encoded []byte) bool {
		call, err := decodeCall(encoded)
		if err != nil || job.Pool != pool || job.ID == scheduleID(pool, tool) {
			return true
		}
		if err := check(call.Call.Args); err != nil {
			found = append(found, fmt.Sprintf("%q of %s (%s)", names.Cut(job.ID), tool, errdefs.MessageOf(err)))
		}
		return len(found) <= maxNamedJobs
	})
	return found, err
}
