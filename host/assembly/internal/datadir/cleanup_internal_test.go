//go:build linux

package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestCleanupPrunesLogsOnlyWhereNoHostRuns(t *testing.T) {
	data := t.TempDir()
	d := mustOpen(t, data)
	log, then := filepath.Join(LogDir(data), "ml-0123abcd-1.log"), time.Now().AddDate(-1, 0, 0)
	if err := errors.Join(os.MkdirAll(LogDir(data), 0o700), os.WriteFile(log, nil, 0o600), os.Chtimes(log, then, then)); err != nil {
		t.Fatal(err)
	}
	stays := func(dryRun bool) bool {
		if _, err := Cleanup(t.Context(), CleanupConfig{DataDir: data, DryRun: dryRun}); err != nil {
			t.Error(err)
		}
		_, err := os.Stat(log)
		return err == nil
	}
	if !stays(false) {
		t.Error("a running host's log is removed")
	}
	mustClose(t, d)
	if !stays(true) {
		t.Error("a dry run removes the log")
	}
	if stays(false) {
		t.Error("the log stays")
	}
}
