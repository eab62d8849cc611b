//go:build linux

package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Clients of earlier versions look only in the usual folder, where their hosts could serve up to 50 bytes.
func TestRunFolderStaysWhereItsSocketsFit(t *testing.T) {
	t.Parallel()
	short := []string{"/nowhere/snakepit", filepath.Join(t.TempDir(), "snakepit")}
	fitting := "/" + strings.Repeat("x", 49)
	for usual, want := range map[string]string{fitting: fitting, fitting + "x": short[1]} {
		if got := shortEnough(usual, short); got != want {
			t.Errorf("the base for %d bytes is %s, want %s", len(usual), got, want)
		}
	}
}

func TestShortFolderThatIsNotPrivateIsNeverUsed(t *testing.T) {
	for name, plant := range map[string]func(t *testing.T, base string) error{
		"open": func(_ *testing.T, base string) error { return os.Mkdir(base, 0o755) },
		"link": func(t *testing.T, base string) error { t.Helper(); return os.Symlink(t.TempDir(), base) },
	} {
		t.Run(name, func(t *testing.T) {
			long := filepath.Join(t.TempDir(), strings.Repeat("x", 60))
			if err := os.Mkdir(long, 0o700); err != nil {
				t.Fatal(err)
			}
			t.Setenv("XDG_RUNTIME_DIR", long)
			bases := sockets.ShortBasesFor(long)
			base := bases[0]
			for _, planted := range bases {
				if got := runBaseOf(""); got != planted {
					t.Errorf("the base is %s, want %s", got, planted)
				}
				if err := plant(t, planted); err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = os.Remove(planted) })
			}
			if _, err := Open(""); errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(err.Error(), base) {
				t.Errorf("got %v, want a refusal of %s", err, base)
			}
		})
	}
}
