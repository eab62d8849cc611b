package fsm

import (
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// EraseSession is the command that removes what the registry remembers of the ended sessions with an id. An open session stays.
func EraseSession(id driver.SessionID) *snakepitv1.RegistryCommand {
	c := ForgetSession(id, false, 0)
	c.GetForgetSession().Erase = true
	return c
}

// eraseSession also looks at the outcomes, since those of an origin that has gone silent stay in all snapshots.
func (s *state) eraseSession(id driver.SessionID) Outcome {
	s.expired.Remove(id)
	quoted := strconv.Quote(names.Cut(string(id)))
	for _, from := range s.origins {
		for i, o := range from.outcomes {
			switch {
			case o.Session != nil && o.Session.ID == id:
				from.outcomes[i].Outcome = refused(errdefs.New(errdefs.OutcomeUnknown, "the command's session was erased"))
			case o.Err != nil && strings.Contains(o.Err.Message, quoted):
				from.outcomes[i].Outcome = refused(errdefs.New(o.Err.Reason, "the command was refused, and its session was erased since"))
			}
		}
	}
	return Outcome{}
}

// ListRecords returns a table's records as they are between two entries. So no record with a version up to theirs is yet to come.
func (m *Machine) ListRecords(table string) []replicated.Record {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.records.List(table)
}
