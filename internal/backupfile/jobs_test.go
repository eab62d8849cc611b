package backupfile_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/backupfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const store = "SQLite format 3\x00…"

func withJobs(t *testing.T) []byte {
	t.Helper()
	var file bytes.Buffer
	if err := backupfile.WriteJobs(&file, strings.NewReader(store), int64(len(store))); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func split(file []byte) (jobs, rest string, err error) {
	var kept strings.Builder
	r := bufio.NewReader(bytes.NewReader(file))
	hasJobs, err := backupfile.HasJobs(r)
	if hasJobs {
		err = backupfile.ReadJobs(r, &kept)
	}
	after, _ := io.ReadAll(r)
	return kept.String(), string(after), err
}

func TestJobsComeBeforeAnUnchangedBackup(t *testing.T) {
	const registry = backupfile.Magic + `{"format":1,"cluster":""}` + "\nrecords"
	for want, file := range map[string][]byte{store: append(withJobs(t), registry...), "": []byte(registry)} {
		if jobs, rest, err := split(file); jobs != want || rest != registry || err != nil {
			t.Errorf("got %q and %q with %v, want %q", jobs, rest, err, want)
		}
	}
}

func TestReaderWithoutJobsFindsANewerFormat(t *testing.T) {
	line, _, _ := bytes.Cut(bytes.TrimPrefix(withJobs(t), []byte(backupfile.Magic)), []byte("\n"))
	var header backupfile.Header
	if err := json.Unmarshal(line, &header); err != nil || header.Format != backupfile.FormatWithJobs {
		t.Errorf("%+v, %v", header, err)
	}
}

func TestEachCutAndEachChangedByteIsRefused(t *testing.T) {
	whole := withJobs(t)
	for at := bytes.LastIndex(whole, []byte(`size":`)) + len(`size":`); at < len(whole); at++ {
		changed := bytes.Clone(whole)
		changed[at] ^= 1
		for _, file := range [][]byte{whole[:at], changed} {
			if _, _, err := split(file); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
				t.Errorf("%q gives %v", file, err)
			}
		}
	}
}
