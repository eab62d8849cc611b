//go:build integration && unix

package releases_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// registry is what users see of a registry, in the fields that every release prints.
type registry struct {
	Sessions  map[string]session
	Overrides []override
}

type session struct {
	ID       string `json:"id"`
	Pool     string `json:"pool"`
	OpenedAt string `json:"opened_at"`

	// The rest is the answer of the tool read.
	Values   map[string]string `json:"values"`
	Versions map[string]uint64 `json:"versions"`
	Fence    uint64            `json:"fence"`
}

type override struct {
	Pool, Knob, Value string
	Holds             bool
}

// wantOwnSDK checks that a host's workers run the SDK of the host's version.
func wantOwnSDK(t *testing.T, v version, data string) {
	t.Helper()
	if got := v.must(t, data, "call", "sdk"); !strings.HasPrefix(got, v.sdk) {
		t.Fatalf("the workers run the SDK at %s, want that in %s", got, v.sdk)
	}
}

// fill opens a session with a value of each type, named after the host.
func fill(t *testing.T, v version, data string) {
	t.Helper()
	wantOwnSDK(t, v, data)
	v.must(t, data, "call", "fill", "--session", "full-"+data)
	v.must(t, data, "call", "note", "word=first", "--session", "full-"+data)
}

func readRegistry(t *testing.T, v version, data string) registry {
	t.Helper()
	r := registry{Sessions: map[string]session{}, Overrides: ask[[]override](t, v, data, "pools", "overrides")}
	for _, listed := range ask[[]session](t, v, data, "sessions") {
		s := ask[session](t, v, data, "call", "read", "--session", listed.ID)
		s.ID, s.Pool, s.OpenedAt = listed.ID, listed.Pool, listed.OpenedAt
		r.Sessions[s.ID] = s
	}
	return r
}

// readWritten reads what the release has written, and checks that it's enough to compare with.
func readWritten(t *testing.T, old version, data string, sessions int) registry {
	t.Helper()
	r := readRegistry(t, old, data)
	if len(r.Sessions) != sessions || len(r.Overrides) == 0 || len(r.Sessions["full-"+data].Values) < 10 {
		t.Fatalf("the release has stored less than it was told to: %+v", r)
	}
	return r
}

// wantRegistry checks that a host has all that was written, and that no fencing token has gone back.
func wantRegistry(t *testing.T, v version, data string, written registry) {
	t.Helper()
	wantOwnSDK(t, v, data)
	got := readRegistry(t, v, data)
	if diff := cmp.Diff(written, got, cmpopts.IgnoreFields(session{}, "Fence")); diff != "" {
		t.Errorf("%s (-written +read):\n%s", data, diff)
	}
	for id, s := range got.Sessions {
		if was := written.Sessions[id].Fence; s.Fence <= was {
			t.Errorf("session %s has a new worker and the fencing token %d, after %d", id, s.Fence, was)
		}
	}
}

// wantWritable changes the state of a session that fill has opened, and returns the whole registry.
func wantWritable(t *testing.T, v version, data, id string) registry {
	t.Helper()
	v.must(t, data, "call", "note", "word=today", "--session", id)
	r := readRegistry(t, v, data)
	if words := r.Sessions[id].Values["words"]; !strings.HasPrefix(words, "['first', ") || !strings.HasSuffix(words, "'today']") {
		t.Errorf("after one more word, session %s has %s", id, words)
	}
	return r
}
