package sessions

import "testing"

func TestWhatAllSessionsKeepForTheirNextHomesIsBounded(t *testing.T) {
	table := &Table{}
	a, b := newEntry(table, "a", nil), newEntry(table, "b", nil)
	half, more := make([]byte, maxSavedBytes/2), make([]byte, maxSavedBytes/2+1)
	a.phase = phaseOpen
	for _, s := range []*Entry{a, a, b} {
		if !s.setSaved(half) {
			t.Fatal("there's room for two halves, and what a session kept before doesn't count")
		}
	}
	if b.setSaved(more) || b.Saved() != nil {
		t.Error("more than the limit is kept")
	}
	if !b.setSaved(half) {
		t.Error("what was refused counts")
	}
	if a.disown() == nil || !b.setSaved(more) {
		t.Error("what a session kept that is gone still counts")
	}
}

func TestSessionThatWasDisownedKeepsNothingForItsNextHome(t *testing.T) {
	table := &Table{}
	s := newEntry(table, "s", nil)
	s.phase = phaseOpen
	if s.disown() == nil {
		t.Fatal("it's open")
	}
	if n, kept := s.LeaveHome([]byte("saved")); n != nil || !kept {
		t.Errorf("notice %v, kept %t", n, kept)
	}
	s.setSaved([]byte("saved"))
	if n := table.keptBytes.Load(); n != 0 {
		t.Errorf("%d bytes are kept for nobody", n)
	}
}
