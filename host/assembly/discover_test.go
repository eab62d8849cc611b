//go:build unix

package assembly_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// dialled is the data directory of the host that a client without an address reaches.
func dialled(t *testing.T) (string, error) {
	t.Helper()
	c, err := client.Dial(t.Context(), "")
	if err != nil {
		return "", err
	}
	defer c.Close()
	st, err := c.Status(t.Context())
	return st.GetDataDir(), err
}

func TestAClientWithoutAnAddressFindsItsHost(t *testing.T) {
	slow.Test(t)
	assembly.RuntimeDir(t)
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_STATE_HOME", "")
	wantsError := func(when string, words ...string) {
		t.Helper()
		_, err := dialled(t)
		for _, word := range words {
			if errdefs.ReasonOf(err) != errdefs.HostUnreachable || !strings.Contains(err.Error(), word) {
				t.Errorf("%s: %v, want host_unreachable with %q", when, err, word)
			}
		}
	}
	wantsError("no host", filepath.Join(home, ".local/state/snakepit/host.json"), "snakepit serve")

	cfg := config(t)
	cfg.Serve, cfg.DataDir = true, filepath.Join(home, "a")
	a := start(t, cfg)
	if dir, err := dialled(t); dir != cfg.DataDir || err != nil {
		t.Errorf("the only host: %s, %v", dir, err)
	}
	start(t, config(t)) // without an API: no client can mean it
	cfg.DataDir = filepath.Join(home, "b")
	start(t, cfg)
	wantsError("two hosts", filepath.Join(home, "a"), filepath.Join(home, "b"), "SNAKEPIT_DATA_DIR")

	file := filepath.Join(home, "snakepit.yaml")
	if err := os.WriteFile(file, []byte("data_dir: b\npool_size: none\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ variable, value, want string }{
		{"SNAKEPIT_CONFIG", "~/snakepit.yaml", "b"},
		{"SNAKEPIT_DATA_DIR", filepath.Join(home, "a"), "a"},
		{"SNAKEPIT_DATA_DIR", filepath.Join(home, "b"), "b"},
		{"SNAKEPIT_HOST", a.Socket(), "a"},
	} {
		t.Setenv(c.variable, c.value) // each is stronger than those before it
		if dir, err := dialled(t); dir != filepath.Join(home, c.want) || err != nil {
			t.Errorf("%s=%s: %s, %v", c.variable, c.value, dir, err)
		}
	}
}
