//go:build integration && unix

package releases_test

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// patchesOpen lets a release change small memories, whose checkpoints are then patches in its registry. One session
// is changed before an orderly stop, one before a kill, and one before both. One is closed.
func patchesOpen(t *testing.T, old, today version) {
	t.Helper()
	const data = "patched"
	copyFile(t, os.DirFS("testdata"), "tally.py", old.dir)
	flags := []string{"--adapter", "tally.py"}
	write := func(word string, sessions ...string) {
		for _, session := range sessions {
			old.must(t, data, "call", "write", "word="+session+"-"+word, "--session", session)
		}
	}
	h := old.serve(t, data, flags...)
	write("tea", "stopped", "both")
	write("cake", "stopped", "both")
	h.stop(t)

	h = old.serve(t, data, flags...)
	write("tea", "killed", "closed")
	write("cake", "killed", "closed")
	write("jam", "both")
	old.must(t, data, "sessions", "close", "closed")
	h.end(syscall.SIGKILL)
	wantInTail(t, old, data, "killed-cake", "both-jam")
	if journal := readFile(t, os.DirFS(filepath.Join(old.dir, data)), "memory/journal"); !bytes.Contains(journal, []byte("killed-tea")) {
		t.Fatal("the release's journal lacks the checkpoint on which a patch builds")
	}

	h = today.serve(t, data, flags...)
	wantTallies(t, today, data, map[string]string{
		"stopped": "'stopped-tea', 'stopped-cake'",
		"killed":  "'killed-tea', 'killed-cake'",
		"both":    "'both-tea', 'both-cake', 'both-jam'",
	})
	for _, session := range []string{"killed", "closed"} {
		today.must(t, data, "call", "write", "word=milk", "--session", session)
	}
	h.end(syscall.SIGKILL)

	// A patch of the working tree builds on the release's.
	h = today.serve(t, data, flags...)
	wantTallies(t, today, data, map[string]string{"killed": "'killed-tea', 'killed-cake', 'milk'", "closed": "'milk'"})
	h.stop(t)
}

// wantTallies checks the words that tally.py has in each session.
func wantTallies(t *testing.T, v version, data string, words map[string]string) {
	t.Helper()
	for session, listed := range words {
		want := "Tally(words=[" + listed + "]) lost: None"
		if got := v.must(t, data, "call", "read", "--session", session); got != want {
			t.Errorf("session %s has %s, want %s", session, got, want)
		}
	}
}

// tailOpens kills a release while its newest entries are only in the tail of the registry's log.
func tailOpens(t *testing.T, old, today version) {
	t.Helper()
	const data = "tail"
	h := old.serve(t, data)
	fill(t, old, data)
	old.must(t, data, "pools", "set", "default", "queue_size=77")
	old.must(t, data, "call", "note", "word=only-in-the-tail", "--session", "full-"+data)
	written := readWritten(t, old, data, 1)
	h.end(syscall.SIGKILL)
	wantInTail(t, old, data, "only-in-the-tail")

	h = today.serve(t, data)
	wantRegistry(t, today, data, written)
	wantWritable(t, today, data, "full-"+data)
	h.stop(t)
}

// wantInTail checks that the tail of a killed host's log has some texts, and that the rest of the log lacks them.
func wantInTail(t *testing.T, v version, data string, texts ...string) {
	t.Helper()
	dir := os.DirFS(filepath.Join(v.dir, data, "registry"))
	tail, rest := readFile(t, dir, "raft.tail"), readFile(t, dir, "raft.db")
	for _, text := range texts {
		if !bytes.Contains(tail, []byte(text)) || bytes.Contains(rest, []byte(text)) {
			t.Fatalf("the release doesn't have %q in the tail alone", text)
		}
	}
}
