package fsm

import (
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The tables that came with version 5 of the rules. Each has a lock of its own, and a machine keeps the
// same tables for its whole life, so their readers don't take the machine's lock.

// Records returns the machine's records, for reading.
func (m *Machine) Records() *tables.Records {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.records
}

// Claims returns the machine's claims, for reading.
func (m *Machine) Claims() *tables.Claims {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.claims
}

func (s *state) writeRecord(c *snakepitv1.WriteRecord, epoch uint64) Outcome {
	if err := s.records.Write(c, epoch); err != nil {
		return refused(err)
	}
	return Outcome{Version: epoch}
}

func (s *state) saveTables(w *recordWriter) {
	for _, r := range s.records.Save() {
		w.write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_Shared{Shared: r}})
	}
	s.claims.Save(w.write)
}

// restoreTables adds a record of version 3 or later.
func (s *state) restoreTables(record *snakepitv1.RegistryRecord) error {
	var ok bool
	switch r := record.GetRecord().(type) {
	case *snakepitv1.RegistryRecord_Shared:
		ok = s.records.Restore(r.Shared)
	case *snakepitv1.RegistryRecord_ClaimClock:
		ok = s.claims.RestoreClock(r.ClaimClock)
	case *snakepitv1.RegistryRecord_Claims:
		ok = s.claims.Restore(r.Claims)
	default:
		return s.restoreMember(record)
	}
	if !ok {
		return badSnapshot("a shared record or a claim is there twice, or beyond its limits")
	}
	return nil
}

// reuseTables moves the content of a restored state into the tables of the state that it replaces.
func (s *state) reuseTables(former *state) {
	former.records.Replace(s.records)
	former.claims.Replace(s.claims)
	s.records, s.claims = former.records, former.claims
}
