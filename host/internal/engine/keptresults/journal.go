package keptresults

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/replicated"
)

const (
	suffix = ".results"
	// filesPerTTL is how many files are begun while one result is kept.
	filesPerTTL = 8
	// slack is what the files may have beyond the store's results before they are compacted.
	slack = 1 << 20
	// sameExpiryMs is how far two entries may differ in a result's time of expiry, since each has read the clock anew.
	sameExpiryMs = 1000
)

// Journal appends a store's results and their deliveries to files, and removes a file when all its results have expired. Results that give
// way in the store would pile up there, so it also compacts the files when they have grown by what the store can hold. It
// doesn't sync: a result that is lost with the machine's power only makes its call's outcome unknown.
type Journal struct {
	store    *Store
	dir      string
	ttl      time.Duration
	log      hclog.Logger
	hasGrown chan struct{} // tells Run to compact

	rewriting sync.Mutex // held during a rewrite

	mu     sync.Mutex // guards all below, and is held while the file is written
	file   *os.File   // nil: the next result begins a file
	wrote  time.Time  // when that file was written last
	failed bool       // nothing is written until the next rotation
	room   int64      // bytes until the next compaction
}

// OpenJournal adds the results in a folder to the store, and has further results written there. No
// file is open before the first result. Call [Journal.Run] next.
func (s *Store) OpenJournal(dir string, ttl time.Duration, log hclog.Logger) *Journal {
	j := &Journal{store: s, dir: dir, ttl: ttl, log: log, hasGrown: make(chan struct{}, 1), room: s.bytes + slack}
	paths, deliveredUntil, removedUntil := filesIn(dir), map[replicated.ClaimKey]int64{}, map[replicated.ClaimKey]int64{}
	for _, path := range paths { // A delivery may be in any file, so all are known before the first result takes room.
		size, _ := readFile(path, func(r *Result) { // The second reading reports the error.
			until := deliveredUntil
			if r.GetDropped() {
				until = removedUntil
			}
			if key := replicated.ClaimKey(r.GetKey()); r.GetDeliveredUntilMs() > until[key] {
				until[key] = r.GetDeliveredUntilMs()
			}
		})
		j.room -= size
	}
	for _, path := range paths {
		nowMs := time.Now().UnixMilli()
		_, err := readFile(path, func(r *Result) {
			key := replicated.ClaimKey(r.GetKey())
			r.Delivered = r.GetDelivered() || r.GetKeepMs() <= deliveredUntil[key]+sameExpiryMs
			if !isSaidByClaim(r) && r.GetKeepMs() > removedUntil[key]+sameExpiryMs {
				s.restore(r, nowMs)
			}
		})
		if err != nil {
			log.Warn("some results can't be read: calls that repeat their ids get outcome_unknown", "file", path, "error", err)
		}
	}
	s.journal.Store(j)
	return j
}

// RemoveJournal removes the results that an earlier host has written to a folder.
func RemoveJournal(dir string) error {
	var errs []error
	for _, path := range filesIn(dir) {
		errs = append(errs, os.Remove(path))
	}
	return errors.Join(errs...)
}

func filesIn(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // the first result makes the folder, or says why it can't
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// readFile is readList for a file. It returns how many bytes it has read.
func readFile(path string, take func(*Result)) (size int64, _ error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	err = readList(f, take)
	size, _ = f.Seek(0, io.SeekCurrent) // Without it, the next compaction only comes later.
	return size, errors.Join(err, f.Close())
}

// isSaidByClaim reports whether r says only that a claimed call's result is lost. To the next host the claim says so too,
// and it lets an idempotent call run again.
func isSaidByClaim(r *Result) bool { return IsMissing(r) && replicated.IsTicket(r.GetRun()) }

// Run begins new files and removes old ones, until ctx ends. Nothing is written afterwards.
func (j *Journal) Run(ctx context.Context) {
	every := time.NewTicker(j.ttl / filesPerTTL)
	defer every.Stop()
	for {
		j.removeExpired()
		select {
		case <-every.C:
		case <-j.hasGrown:
			if j.isFull() {
				j.compact()
			}
		case <-ctx.Done():
		}
		isLast := ctx.Err() != nil
		if isLast && j.store.hasGivenWay.Load() { // The files don't say which of the delivered results are left.
			j.compact()
		}
		j.closeFile(isLast)
		if isLast {
			return
		}
	}
}

func (j *Journal) closeFile(isLast bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.closeLocked(isLast)
}

func (j *Journal) closeLocked(isLast bool) {
	if j.file != nil {
		_ = j.file.Close() // add has reported failed writes
		// removeExpired compares the file's time with this host's clock, and the file system may have another.
		_ = os.Chtimes(j.file.Name(), time.Time{}, j.wrote)
	}
	j.file, j.failed = nil, isLast
}

// isFull is false if the last compaction has seen to a signal of hasGrown.
func (j *Journal) isFull() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.room < 0
}

func (j *Journal) compact() {
	if err := j.rewrite(); err != nil {
		j.log.Warn("results that have given way stay on the disk until they expire", "error", err)
	}
}

// rewrite replaces the files by one with the store's results. Results that come meanwhile go to a new file.
func (j *Journal) rewrite() error {
	j.rewriting.Lock()
	defer j.rewriting.Unlock()
	j.mu.Lock()
	const isLast = false
	j.closeLocked(isLast)
	replaced := filesIn(j.dir)
	j.room = j.store.bytes + slack
	j.mu.Unlock()
	if len(replaced) == 0 {
		return nil
	}

	size, err := j.writeAll()
	for _, path := range replaced {
		if err == nil {
			err = os.RemoveAll(path) // It may have expired meanwhile.
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.room += size // A million small results are then written again only after another million.
	return err
}

func (j *Journal) writeAll() (size int64, err error) {
	f, err := os.CreateTemp(j.dir, "*"+suffix)
	if err != nil {
		return 0, err
	}
	now := time.Now()
	err = j.store.exportAt(f, now.UnixMilli())
	size, _ = f.Seek(0, io.SeekCurrent) // Without it, the next compaction only comes sooner.
	if err = errors.Join(err, f.Close(), os.Chtimes(f.Name(), time.Time{}, now)); err != nil {
		return 0, errors.Join(err, os.Remove(f.Name()))
	}
	return size, nil
}

func (j *Journal) removeExpired() {
	for _, path := range filesIn(j.dir) {
		st, err := os.Stat(path)
		if err == nil && time.Since(st.ModTime()) > j.ttl {
			err = os.Remove(path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			j.log.Warn("expired results stay on the disk", "error", err)
		}
	}
}

// add writes a result. It does nothing for a nil journal.
func (j *Journal) add(key replicated.ClaimKey, data []byte, keep time.Duration) {
	if j != nil {
		j.addFrame(frame(data, &Result{Key: key[:], KeepMs: time.Now().Add(keep).UnixMilli()}))
	}
}

// addDelivery writes that a caller has got a result. It does nothing for a nil journal.
func (j *Journal) addDelivery(key replicated.ClaimKey, expiry time.Time) {
	if j != nil {
		j.addFrame(frame(nil, &Result{Key: key[:], DeliveredUntilMs: expiry.UnixMilli()}))
	}
}

// addRemoval writes that a result is forgotten, as a delivery that has dropped it. It does nothing for a nil journal.
func (j *Journal) addRemoval(key replicated.ClaimKey, expiry time.Time) {
	if j != nil {
		j.addFrame(frame(nil, &Result{Key: key[:], DeliveredUntilMs: expiry.UnixMilli(), Dropped: true}))
	}
}

func (j *Journal) addFrame(b []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed {
		return
	}
	if err := j.write(b); err != nil {
		j.failed = true
		j.log.Warn("results can't be written, so for a while they don't outlive a stop", "for", j.ttl/filesPerTTL, "error", err)
	}
	j.room -= int64(len(b))
	if j.room < 0 {
		select {
		case j.hasGrown <- struct{}{}:
		default: // Run has been told.
		}
	}
}

func (j *Journal) write(b []byte) (err error) {
	if j.file == nil {
		if err := os.MkdirAll(j.dir, 0o700); err != nil {
			return err
		}
		if j.file, err = os.CreateTemp(j.dir, "*"+suffix); err != nil {
			return err
		}
	}
	j.wrote = time.Now()
	_, err = j.file.Write(b)
	return err
}
