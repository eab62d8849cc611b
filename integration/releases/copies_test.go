//go:build integration && unix

package releases_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

func TestCopyBesideAReleasedNodeSaysWhyItIsRefused(t *testing.T) {
	t.Parallel()
	old, today := versions(t, release.All()[1]) // e02d026, the last release without copies
	old, today = inNewFolder(t, old, today)
	old.must(t, "n1", "cluster", "init-tls", "--dir", tlsDir(old, "n1"))
	first := old.serve(t, "n1", nodeFlags(t, old, "n1")...)
	old.must(t, "n1", "call", "read", "--session", "on-old")
	token := old.must(t, "n1", "cluster", "token")
	today.serve(t, "n2", joinFlags(t, today, "n2", first, token)...)
	today.must(t, "n2", "call", "read", "--session", "on-new")
	today.must(t, "n2", "sessions", "move", "on-new", "n2")
	for _, c := range []struct{ asked, session, want string }{
		{"n1", "on-old", "the host is of a version that can't copy sessions"},
		{"n2", "on-old", "the session's node can't copy sessions"},
		{"n2", "on-new", "needs all nodes upgraded"},
	} {
		if _, err := today.try(t, c.asked, "sessions", "copy", c.session, "copy"); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s by %s: %v, want %q", c.session, c.asked, err, c.want)
		}
	}
}
