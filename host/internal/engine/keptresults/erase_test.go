package keptresults_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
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

func TestErasuresOutliveTheStoreAndAChangeOfTheTTL(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "erased")
	synctest.Test(t, func(t *testing.T) {
		open := func(ttl time.Duration) *keptresults.Store {
			s := keptresults.New(1 << 10)
			if err := s.OpenErasures(path, ttl); err != nil {
				t.Fatal(err)
			}
			return s
		}
		takes := func(s *keptresults.Store, run uint64, isCopy bool, keep time.Duration) bool {
			r := &keptresults.Result{Session: keptresults.SessionDigest("ann@shop"), Result: []byte("R"), Run: run, Copy: isCopy}
			return s.Add(replicated.ClaimKey{byte(run)}, r, keep)
		}
		first := open(time.Hour)
		takes(first, 1, false, 3*time.Hour) // as under an earlier, longer ttl
		if err := first.Erase([]string{"ann@shop"}, time.Hour); err != nil || !first.Find(replicated.ClaimKey{1}).GetDropped() {
			t.Fatalf("a result with a late expiry stays: %v", err)
		}
		first.Stop()
		if content, err := os.ReadFile(path); err != nil || bytes.Contains(content, []byte("ann@shop")) {
			t.Errorf("the file has %q, %v", content, err)
		}

		time.Sleep(time.Second)
		next := open(time.Minute)
		defer next.Stop()
		if takes(next, 1, false, 3*time.Hour) || takes(next, 2, true, time.Minute) {
			t.Error("the next store takes an erased result")
		}
		if !takes(next, 3, false, time.Minute) {
			t.Error("the next store refuses the result of a new session with the same id")
		}
		time.Sleep(4 * time.Hour)
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the file outlives the results: %v", err)
		}
	})
}

func TestUnreadableErasuresAreReportedAndReplaced(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"{", `{"format": 2}`} {
		s, path := keptresults.New(1), filepath.Join(t.TempDir(), "erased")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if s.OpenErasures(path, time.Hour) == nil {
			t.Errorf("%s is read", content)
		}
		if err := errors.Join(s.Erase([]string{"ann"}, time.Hour), s.OpenErasures(path, time.Hour)); err != nil {
			t.Error(err)
		}
		s.Stop()
	}
}
