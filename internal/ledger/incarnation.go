package ledger

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	bolt "go.etcd.io/bbolt"

	"github.com/snakepit-go/snakepit/internal/files"
)

// incarnationKey holds the counter in the meta bucket, 8 bytes, big-endian. A second file
// holds it too, since a torn ledger is set aside with its counter. The greater of the two
// counts.
var incarnationKey = []byte("incarnation") //nolint:gochecknoglobals // a constant that bbolt wants as bytes

func counterFileOf(path string) string { return path + ".incarnation" }

// nextIncarnation makes this host's incarnation, which is greater than every earlier incarnation. It
// stores the number durably, in the ledger and in the file beside it.
func nextIncarnation(db *bolt.DB, sync bool) (uint64, error) {
	sibling := counterFileOf(db.Path())
	beside, besideErr := readCounterFile(sibling)
	var next uint64
	err := db.Update(func(tx *bolt.Tx) error {
		b, err := makeBuckets(tx)
		if err != nil {
			return err
		}
		stored := counterOf(b.Get(incarnationKey))
		if besideErr != nil && stored == 0 {
			return besideErr // a counter that starts over would admit hosts that were fenced off
		}
		next = max(stored, beside) + 1
		return b.Put(incarnationKey, binary.BigEndian.AppendUint64(nil, next))
	})
	if err != nil {
		return 0, err
	}
	return next, writeCounterFile(sibling, next, sync)
}

func counterOf(b []byte) uint64 {
	if len(b) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

func readCounterFile(path string) (uint64, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 63)
	if err != nil {
		return 0, fmt.Errorf("neither %s nor the ledger has a valid incarnation (the count of the host's starts): write a number into that file that is greater than any the host has used: %w", path, err)
	}
	return n, nil
}

// writeCounterFile replaces the file whole or not at all.
func writeCounterFile(path string, n uint64, sync bool) error {
	var options files.Options // the ledger's lock allows a fixed temporary name
	if !sync {
		options.Sync = files.SyncNothing
	}
	return files.Replace(path, fmt.Appendln(nil, n), options)
}
