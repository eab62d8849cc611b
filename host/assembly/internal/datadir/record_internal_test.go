package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAHostBeforeTheLastReleaseIsTooOld(t *testing.T) {
	t.Parallel()
	for record, want := range map[string]bool{
		`{"pid":7,"version":"befe254"}`:                            true,
		`{"pid":7,"version":"1.0.0+0c47ac9","awaits_builds":true}`: true,
		`{"pid":7,"version":"1.1.0+13e5ec7","awaits_builds":true}`: true,
		`{"pid":7,"version":"1.2.0+45d0141","awaits_builds":true}`: false,
		`{"pid":7,"version":"1.10.0","awaits_builds":true}`:        false,
		`damaged`: false,
	} {
		data := t.TempDir()
		if err := os.WriteFile(filepath.Join(data, recordFile), []byte(record), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := IsTooOld(data); got != want {
			t.Errorf("%s: got %t, want %t", record, got, want)
		}
	}
}
