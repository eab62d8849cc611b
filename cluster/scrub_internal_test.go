package cluster

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func registryFilesWith(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(text)) {
			found = append(found, e.Name())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestScrubLeavesNoByteOfAnExpiredSessionAndAllOfTheOthers(t *testing.T) {
	t.Parallel()
	ctx, cfg := t.Context(), Config{Dir: t.TempDir(), Node: "n1"}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	n, err := Open(ctx, cfg)
	must(err)
	for _, id := range []string{"ann@shop", "bob@shop"} {
		s, err := n.OpenSession(ctx, sampleSession(id))
		must(err)
		for i := range 200 { // They fill the tail, and so reach bolt.
			_, err := n.SetState(ctx, s.ID, s.Epoch, driver.StateChange{Key: "k", Value: bytes.Repeat([]byte(id+strconv.Itoa(i)), 300)})
			must(err)
		}
	}
	must(n.raft.Snapshot().Error())
	must(n.CloseSession(ctx, "ann@shop", true))
	if found := registryFilesWith(t, cfg.Dir, "ann@shop"); len(found) < 2 {
		t.Fatalf("only %q have the session", found)
	}

	must(n.EraseSession(ctx, "ann@shop"))
	must(n.EraseSession(ctx, "bob@shop")) // It's open, so it stays.
	must(n.Scrub(ctx))
	if found := registryFilesWith(t, cfg.Dir, "ann@shop"); len(found) > 0 {
		t.Errorf("%q still have the session", found)
	}

	crashed := Config{Dir: filepath.Join(t.TempDir(), "copy"), Node: "n1"}
	must(os.CopyFS(crashed.Dir, os.DirFS(cfg.Dir)))
	must(n.Close())
	n, err = Open(ctx, crashed)
	must(err)
	state, err := n.State(ctx, "bob@shop")
	if err != nil || !bytes.HasPrefix(state["k"].Bytes, []byte("bob@shop199")) || n.disk.isMended {
		t.Errorf("after a crash: %.20q, %v, and %q was set aside", state["k"].Bytes, err, n.disk.aside)
	}
	must(n.Close())
}
