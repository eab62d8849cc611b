//go:build integration && unix

package releases_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// hasMemory reports whether a release has the memory of sessions, and all else that came with it.
func hasMemory(r release.Release) bool { return slices.Index(release.All(), r) >= 2 }

// hasPacks reports whether a release has packs, and with them the journal of checkpoints and backups in a bucket.
func hasPacks(r release.Release) bool { return slices.Index(release.All(), r) >= 3 }

// hasJobs reports whether a release has stored jobs.
func hasJobs(r release.Release) bool { return slices.Index(release.All(), r) >= 4 }

// hasPatches reports whether a release keeps small checkpoints as patches in its registry. With them came the tail of the
// registry's log and the records and needs of jobs, and edition 1 went.
func hasPatches(r release.Release) bool { return slices.Index(release.All(), r) >= 5 }

// keptSession is what a release keeps of one session.
type keptSession struct {
	serve []string   // the host's further flags
	write [][]string // the calls that fill the session
	read  [][]string // the calls whose answers must stay
	holds []string   // parts of those answers

	goOn   []string // a call that uses what was kept
	answer string   // a part of its answer
}

// keptSessions has a subtest for each layout of a checkpoint.
func keptSessions() map[string]keptSession {
	return map[string]keptSession{
		"memory": {
			serve: []string{"--adapter", "diary.py"},
			write: [][]string{{"write", "word=tea"}, {"write", "word=cake"}},
			read:  [][]string{{"read"}},
			holds: []string{"Entry(word='tea', mood=<Mood.CALM: 'calm'>, price=Decimal('1.50'))", "{'tea': 11, 'cake': 11}", "lost: None"},
			goOn:  []string{"write", "word=milk"}, answer: "3",
		},
		"files": {
			serve: []string{"--adapter", "diary.py", "--set", "worker_per_session=true"},
			write: [][]string{{"write", "word=tea"}, {"attach", "name=one"}, {"attach", "name=two"}},
			read:  [][]string{{"read"}, {"pages"}},
			holds: []string{"{'tea': 11}", `"one": true`, `"two": true`},
			goOn:  []string{"write", "word=milk"}, answer: "2",
		},
		"interpreter": {
			serve: []string{"--adapter", "builtin:interpreter"},
			write: [][]string{
				{"run", "code=import math\nclass Pot:\n    size = 3\ndef brew(pot): return math.factorial(pot.size)\npot = Pot()"},
				{"put_file", "name=notes/tea.txt", "text=green"},
			},
			read:  [][]string{{"list_files"}},
			holds: []string{"notes/tea.txt"},
			goOn:  []string{"run", "code=open('notes/tea.txt').read() * brew(pot)"}, answer: strings.Repeat("green", 6),
		},
	}
}

// cellsOfEdition1 has what a checkpoint names only if its cells ran under edition 1, which is the default of version 1.1.
func cellsOfEdition1() keptSession {
	const cell = `code=from IPython.display import JSON, Pretty
import random
random.seed(7)
note, tree, show = Pretty("tea"), JSON({"a": 1}), display
def greet(name):
    lines = !echo hello {name}
    return lines[0]
def timed():
    word = "timed"
    found = %time word
    %timeit -n1 -r1 len(word)
    !echo $word
    !pip install nothing
    here = %pwd
    %cd {here}
    word?
    return found
async def awaited():
    import asyncio
    return_value = %time await asyncio.sleep(0, "awaited")
    return return_value
try:
    __magics__.change_folder("-")
except Exception as e:
    failure = e`
	return keptSession{
		serve: []string{"--adapter", "builtin:interpreter", "--set", "adapter_args=preload="},
		write: [][]string{{"run", cell}, {"put_file", "name=tea.txt", "text=green"}},
		read:  [][]string{{"list_files"}},
		holds: []string{"tea.txt"},
		goOn:  []string{"run", "code=show(note, tree); ' '.join([greet('ann'), timed(), await awaited(), type(failure).__name__, note.data, str(random.randrange(100))])"}, answer: "hello ann timed awaited UsageError tea 41",
	}
}

// opens lets a release fill one session before an orderly stop, and another before a kill. The working
// tree's program must have both, in the data directory and in the release's backup.
func (k keptSession) opens(t *testing.T, old, today version) {
	t.Helper()
	const data = "kept"
	copyFile(t, os.DirFS("testdata"), "diary.py", old.dir)
	flags := slices.Concat(k.serve, []string{"--set", "session_durability=sync"})
	written := map[string]string{}
	h := old.serve(t, data, flags...)
	written["stopped"] = k.fill(t, old, data, "stopped")
	h.stop(t)

	h = old.serve(t, data, flags...)
	written["killed"] = k.fill(t, old, data, "killed")
	backup := filepath.Join(old.dir, "backup")
	old.must(t, data, "cluster", "backup", backup, "--memory")
	h.end(syscall.SIGKILL)

	today.must(t, "restored", "cluster", "restore", backup)
	for _, data := range []string{data, "restored"} {
		h = today.serve(t, data, flags...)
		for session, want := range written {
			if got := answers(t, today, data, session, k.read); got != want {
				t.Errorf("%s: session %s had\n%s\nand has\n%s", data, session, want, got)
			}
			if got := answers(t, today, data, session, [][]string{k.goOn}); !strings.Contains(got, k.answer) {
				t.Errorf("%s: session %s goes on with %s, want %s", data, session, got, k.answer)
			}
		}
		h.stop(t)
	}
}

// fill returns what the release itself reads of the session.
func (k keptSession) fill(t *testing.T, old version, data, session string) string {
	t.Helper()
	answers(t, old, data, session, k.write)
	read := answers(t, old, data, session, k.read)
	for _, part := range k.holds {
		if !strings.Contains(read, part) {
			t.Fatalf("the release lacks %s in %s", part, read)
		}
	}
	return read
}

func answers(t *testing.T, v version, data, session string, calls [][]string) string {
	t.Helper()
	var all []string
	for _, call := range calls {
		all = append(all, v.must(t, data, slices.Concat([]string{"call", "--session", session, "-o", "json"}, call)...))
	}
	return strings.Join(all, "\n")
}

// journalOpens kills a release while the checkpoints of small memories are in its journal, which is format 2 of
// the store. One of the sessions is closed.
func journalOpens(t *testing.T, old, today version) {
	t.Helper()
	const data = "journal"
	copyFile(t, os.DirFS("testdata"), "tally.py", old.dir)
	flags := []string{"--adapter", "tally.py", "--set", "session_durability=sync"}
	h := old.serve(t, data, flags...)
	for _, word := range []string{"tea", "cake"} {
		for _, session := range []string{"closed", "ann", "bob"} {
			old.must(t, data, "call", "write", "word="+session+word, "--session", session)
		}
	}
	old.must(t, data, "sessions", "close", "closed")
	h.end(syscall.SIGKILL)
	store := os.DirFS(filepath.Join(old.dir, data, "memory"))
	if format := string(readFile(t, store, "format")); format != "2\n" || !strings.Contains(string(readFile(t, store, "journal")), "bobcake") {
		t.Fatalf("the release has format %q, or its journal lacks the last checkpoint", format)
	}

	h = today.serve(t, data, flags...)
	for _, session := range []string{"ann", "bob"} {
		want := "Tally(words=['" + session + "tea', '" + session + "cake']) lost: None"
		if got := today.must(t, data, "call", "read", "--session", session); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	for session, want := range map[string]string{"ann": "3", "closed": "1"} {
		if got := today.must(t, data, "call", "write", "word=milk", "--session", session); got != want {
			t.Errorf("session %s has %s words, want %s", session, got, want)
		}
	}
	h.stop(t)
}

// deployOpens lets a release deploy a folder, which is then removed, and answer a call with an id. The working
// tree's program must run the bundle, and know that answer.
func deployOpens(t *testing.T, old, today version) {
	t.Helper()
	const data = "deployed"
	folder := filepath.Join(old.dir, "app")
	copyFile(t, os.DirFS("testdata"), "diary.py", folder)
	if err := os.WriteFile(filepath.Join(folder, "snakepit.yaml"), []byte("pools: {diary: {adapter: diary.py}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	h := old.serve(t, data, "--set", "results_on_disk=true")
	old.must(t, data, "deploy", folder)
	old.must(t, data, "call", "write", "word=tea", "--session", "s", "--id", "once")
	h.stop(t)
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	h = today.serve(t, data)
	if got := today.must(t, data, "call", "write", "word=tea", "--session", "s", "--id", "once"); got != "1" {
		t.Errorf("the repeated id gives %s, want 1", got)
	}
	if got := today.must(t, data, "call", "write", "word=cake", "--session", "s"); got != "2" {
		t.Errorf("the deployed tool gives %s, want 2", got)
	}
	h.stop(t)
}
