package assembly_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestOnlyTheVeryNextStartKnowsHowLongASessionWasIdle(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const ttl, grace = 5 * time.Second, 2 * time.Second
	for name, c := range map[string]struct {
		between func(r *restartRig, content []byte) []byte
		want    errdefs.Reason
	}{
		"the next start": {between: func(_ *restartRig, content []byte) []byte { return content }},
		"a torn file":    {func(_ *restartRig, content []byte) []byte { return content[:len(content)-1] }, errdefs.SessionQuota},
		"a start in between that ignores the file": {func(r *restartRig, content []byte) []byte {
			r.detach(r.start())
			return content
		}, errdefs.SessionQuota},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRestartRig(t, restartAdapter, "max_sessions=1", "session_ttl="+ttl.String(), "orphan_grace="+grace.String())
			path := filepath.Join(r.cfg.DataDir, "last-calls")
			first := r.start()
			r.add(first, "old", "a")
			r.detach(first)
			due := time.Now().Add(ttl + grace)
			content, err := os.ReadFile(path)
			if err == nil {
				err = os.WriteFile(path, c.between(r, content), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			awaitFact(t, "the time to live has passed", func() bool { return time.Now().After(due) })
			next := r.start()
			if !isGone(path) {
				t.Error("a host that serves has the file")
			}
			err = next.Call(t.Context(), "add", map[string]string{"item": "b"}, nil, snakepit.Session("new"))
			if c.want != "" {
				r.wantReason(err, c.want, false)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}
