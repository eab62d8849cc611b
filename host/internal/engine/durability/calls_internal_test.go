package durability

import (
	"errors"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type endedRun struct {
	driver.Run

	end error
}

func (r endedRun) End() error { return r.end }

func TestOnlyRunsThatTheirWorkerHasOutlivedAreCounted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end       error
		isCounted bool
	}{
		"a result":                   {nil, true},
		"a tool's error":             {errdefs.New(errdefs.ToolError, "no"), true},
		"an error without a reason":  {errors.New("no"), true},
		"another worker's crash":     {&errdefs.Error{Reason: errdefs.WorkerCrashed, MayHaveRun: true, Ran: true}, true},
		"a crash during the run":     {&errdefs.Error{Reason: errdefs.WorkerCrashed, MayHaveRun: true}, false},
		"a call that was taken back": {driver.ErrRevoked, false},
		"a worker that drains":       {driver.Draining(), false},
		"a deadline before the run":  {&errdefs.Error{Reason: errdefs.Deadline, NotBegun: true}, false},
	} {
		if got := mayHaveChanged(endedRun{end: c.end}); got != c.isCounted {
			t.Errorf("%s: counted is %t", name, got)
		}
	}
}
