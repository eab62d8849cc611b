package keptresults_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

func TestErasedResultsDoNotComeBackAndTheirIDsStayUsed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const ttl = time.Minute
		s := keptresults.New(1 << 10)
		defer s.Stop()
		add := func(id, session string, isCopy bool, keep time.Duration) {
			s.Add(replicated.ClaimKeyOf(id), &keptresults.Result{Session: keptresults.SessionDigest(session), Result: []byte("R"), Copy: isCopy}, keep)
		}
		add("own", "ann", false, ttl)
		add("copy", "ann", true, ttl)
		add("other", "bob", false, ttl)
		if err := s.Erase([]string{"ann"}, ttl); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		add("late copy", "ann", true, ttl)
		add("handed over", "ann", false, ttl/2)
		add("of the next session", "ann", false, ttl)

		for id, want := range map[string]string{
			"own": "dropped", "handed over": "dropped", "copy": "", "late copy": "", "other": "R", "of the next session": "R",
		} {
			r := s.Find(replicated.ClaimKeyOf(id))
			got := string(r.GetResult())
			if r.GetDropped() {
				got += "dropped"
			}
			if got != want {
				t.Errorf("%s: got %q, want %q", id, got, want)
			}
		}
	})
}
