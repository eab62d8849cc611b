package backupfile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// FormatWithJobs is the version of a file that begins with a store of jobs: Magic, a line of JSON with the store's
// size, the store's file, and that file's SHA-256. A whole backup of Format or FormatWithMemory follows.
// An empty store stands for a damaged one, which the backup lacks.
const FormatWithJobs = 3

// The header of FormatWithJobs is these two texts around the store's size.
const (
	jobsHead = Magic + `{"format":3,"jobs_size":`
	jobsTail = "}\n"
)

// WriteJobs begins a backup with a store of size bytes. The caller then writes the registry's backup.
func WriteJobs(w io.Writer, store io.Reader, size int64) error {
	if _, err := fmt.Fprint(w, jobsHead, size, jobsTail); err != nil {
		return err
	}
	sum := sha256.New()
	if _, err := io.CopyN(io.MultiWriter(w, sum), store, size); err != nil {
		return err
	}
	_, err := w.Write(sum.Sum(nil))
	return err
}

// WriteLostJobs is [WriteJobs] for a store that is damaged.
func WriteLostJobs(w io.Writer) error { return WriteJobs(w, bytes.NewReader(nil), 0) }

// HasLostJobs reports whether [WriteLostJobs] has begun a backup that [HasJobs]. It consumes nothing.
func HasLostJobs(r *bufio.Reader) bool {
	const lostHead = jobsHead + "0" + jobsTail
	head, _ := r.Peek(len(lostHead)) // ReadJobs reports a backup that ends here.
	return string(head) == lostHead
}

// HasJobs reports whether a backup begins with a store of jobs. It consumes nothing.
func HasJobs(r *bufio.Reader) (bool, error) {
	head, err := r.Peek(len(jobsHead))
	if err != nil && !errors.Is(err, io.EOF) {
		return false, errdefs.Wrap(errdefs.Internal, err, "the backup can't be read")
	}
	return string(head) == jobsHead, nil
}

// ReadJobs copies the store of a backup that [HasJobs], and leaves r at the registry's backup. The copy is whole only
// if there is no error. Errors: invalid_arguments for a damaged backup; those of r and store.
func ReadJobs(r *bufio.Reader, store io.Writer) error {
	_, _ = r.Discard(len(jobsHead)) // HasJobs has buffered it.
	line, _ := r.ReadSlice('\n')    // A part of a line lacks the tail.
	digits, isWhole := bytes.CutSuffix(line, []byte(jobsTail))
	size, err := strconv.ParseInt(string(digits), 10, 64)
	if err != nil || !isWhole || size < 0 {
		return Damaged("its header says nothing of use")
	}
	sum, written := sha256.New(), make([]byte, sha256.Size)
	if _, err = io.CopyN(io.MultiWriter(store, sum), r, size); err == nil {
		_, err = io.ReadFull(r, written)
	}
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return Damaged("it ends within its jobs")
	case err != nil:
		return err
	case !bytes.Equal(sum.Sum(nil), written):
		return Damaged("its jobs aren't what was written")
	}
	return nil
}

// Damaged is the error for a file that isn't a whole backup.
func Damaged(format string, args ...any) error {
	e := errdefs.New(errdefs.InvalidArguments, "the backup is damaged: "+format, args...)
	e.Hint = "nothing was changed: take another copy of it"
	return e
}
