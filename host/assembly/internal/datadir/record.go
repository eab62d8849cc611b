package datadir

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/files"
)

// WriteRecord replaces host.json in one step.
func (d *Dirs) WriteRecord(r discover.Record) error {
	b, err := json.Marshal(storedRecord{Record: r, AwaitsBuilds: r.OwnProcess, OffersPort: r.OwnProcess, HTTPPort: d.HTTPPort})
	if err != nil {
		return err
	}
	if err := files.Replace(filepath.Join(d.data, recordFile), append(b, '\n'), files.Options{Sync: files.SyncNothing}); err != nil {
		return dirError(d.data, err)
	}
	return nil
}

// storedRecord is the content of host.json.
type storedRecord struct {
	discover.Record

	// AwaitsBuilds says that the host, in an upgrade, understands its successor's lines about builds.
	AwaitsBuilds bool `json:"awaits_builds,omitempty"`
	// OffersPort says that the host understands a successor that asks for the HTTP port.
	OffersPort bool   `json:"offers_port,omitempty"`
	HTTPPort   string `json:"http_port,omitempty"`
}

// IsTooOld reports whether host.json is that of a host older than version 1.2, beside whose nodes and workers this
// program doesn't run. It's false if host.json can't be read.
func IsTooOld(data string) bool {
	r := readStored(data)
	return r.PID != 0 && (!r.AwaitsBuilds || strings.HasPrefix(r.Version, "1.0.") || strings.HasPrefix(r.Version, "1.1."))
}

// OffersPort reports whether the host of a data directory passes its HTTP port on. It's false if host.json can't be read.
func OffersPort(data string) bool { return readStored(data).OffersPort }

// HTTPPort returns the number of the port that such a host has; empty: none.
func HTTPPort(data string) string { return readStored(data).HTTPPort }

func readStored(data string) (r storedRecord) {
	text, err := os.ReadFile(filepath.Join(data, recordFile))
	if err != nil || json.Unmarshal(text, &r) != nil {
		return storedRecord{}
	}
	return r
}
