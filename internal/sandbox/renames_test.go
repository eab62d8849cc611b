//go:build unix

package sandbox_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/sandbox"
)

func TestLinkThatIsMovedAwayDuringALookIsNotReplaced(t *testing.T) {
	t.Parallel()
	link := filepath.Join(t.TempDir(), "current")
	if err := os.Symlink(t.TempDir(), link); err != nil {
		t.Fatal(err)
	}
	policy := sandbox.Policy{Read: []string{link}}.String()
	first := sandbox.View{}.Look(policy)
	for range 300 {
		moved := make(chan error, 1)
		go func() { moved <- os.Rename(link, link+".away") }()
		for len(moved) == 0 {
			if lost := first.Look(policy).LostTo(first.Targets()); lost != "" {
				t.Errorf("%s is taken for replaced", lost)
			}
		}
		if err := <-moved; err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(link+".away", link); err != nil {
			t.Fatal(err)
		}
	}
}
