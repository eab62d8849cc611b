//go:build integration && unix

package releases_test

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// TestStoredDataOpensWhole lets the program and the SDK of each release write, and those of the
// working tree read.
func TestStoredDataOpensWhole(t *testing.T) {
	t.Parallel()
	for _, r := range release.All() {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			old, today := versions(t, r)
			for name, opens := range storesOf(r) {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					old, today := inNewFolder(t, old, today)
					opens(t, old, today)
				})
			}
		})
	}
}

// storesOf returns a subtest for each kind of data that a release stores.
func storesOf(r release.Release) map[string]func(t *testing.T, old, today version) {
	all := map[string]func(t *testing.T, old, today version){"host": singleHostOpens, "cluster": clusterOpens}
	if hasMemory(r) {
		all["deploy"] = deployOpens
		for name, kept := range keptSessions() {
			all[name] = kept.opens
		}
	}
	if hasPacks(r) {
		all["bucket"], all["pack"] = bucketOpens, packOpens
	}
	if hasJobs(r) {
		all["sqlite"], all["postgres"] = jobsInSQLiteOpen, jobsInPostgreSQLOpen
	}
	switch {
	case hasPatches(r):
		all["patches"], all["tail"] = patchesOpen, tailOpens
		all["records-sqlite"], all["records-postgres"] = recordsInSQLiteOpen, recordsInPostgreSQLOpen
	case hasJobs(r):
		all["journal"], all["edition1"] = journalOpens, cellsOfEdition1().opens
	case hasPacks(r):
		all["journal"] = journalOpens
	}
	return all
}

// singleHostOpens reads a data directory that has seen an orderly stop and a kill. So it has
// sessions from before and after a restart, and the records of a worker whose host has died.
func singleHostOpens(t *testing.T, old, today version) {
	t.Helper()
	const data = "alone"
	h := old.serve(t, data)
	fill(t, old, data)
	old.must(t, data, "pools", "set", "default", "queue_size=77")
	h.stop(t)

	listener := listenerFlags(t, old)
	h = old.serve(t, data, listener...)
	old.must(t, data, "call", "note", "word=second", "--session", "full-"+data)
	old.must(t, data, "call", "read", "--session", "empty")
	old.must(t, data, "pools", "set", "default", "queue_timeout=90s")
	wantAccess := storeAccess(t, old, data, h)
	wantCrashes := storeCrash(t, old, data)
	written := readWritten(t, old, data, 2)
	old.must(t, data, "cluster", "backup", filepath.Join(old.dir, "backup"))
	h.end(syscall.SIGKILL)

	h = today.serve(t, data, listener...)
	wantRegistry(t, today, data, written)
	wantAccess(today, h)
	wantCrashes(today)
	continued := wantWritable(t, today, data, "full-"+data)
	if aside, _ := filepath.Glob(filepath.Join(old.dir, data, "*.torn-*")); len(aside) > 0 {
		t.Errorf("the release's files were set aside as damaged: %s", aside)
	}
	h.stop(t)

	// What the working tree has made of the directory opens again.
	h = today.serve(t, data)
	wantRegistry(t, today, data, continued)
	h.stop(t)

	today.must(t, "restored", "cluster", "restore", filepath.Join(old.dir, "backup"))
	h = today.serve(t, "restored")
	wantRegistry(t, today, "restored", written)
	h.stop(t)
}
