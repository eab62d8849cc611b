package checkpoint

import (
	"slices"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Every Registry changes a record by the functions of this file. They are part of the rules of a
// cluster's state machine, so a change of what they decide needs a new version of those rules.

// maxYear is the last year that a protobuf timestamp can hold.
const maxYear = 9999

// Validate fails with invalid_arguments if a field is beyond its limit.
func (r Record) Validate() error {
	year := r.TakenAt.UTC().Year()
	switch {
	case r.Size < 0:
		return errdefs.New(errdefs.InvalidArguments, "a checkpoint can't have %d bytes", r.Size)
	case year < 1 || year > maxYear:
		return errdefs.New(errdefs.InvalidArguments, "a checkpoint can't be of the year %d", year)
	case len(r.Worker) > names.MaxID || !utf8.ValidString(string(r.Worker)):
		return errdefs.New(errdefs.InvalidArguments, "a worker's id must be at most %d bytes of UTF-8", names.MaxID)
	case len(r.Patch) > MaxPatch || (r.Patch != "" && r.Manifest.IsZero()):
		return errdefs.New(errdefs.InvalidArguments, "a patch needs a manifest, and has at most %d bytes", MaxPatch)
	case len(r.Nodes) > MaxNodes:
		return errdefs.New(errdefs.InvalidArguments, "a checkpoint is on %d nodes, and %d is the limit", len(r.Nodes), MaxNodes)
	}
	for _, node := range r.Nodes {
		if err := names.CheckID("node", node); err != nil {
			return err
		}
	}
	return nil
}

// Clone returns a record that shares nothing with r.
func (r Record) Clone() Record {
	r.Nodes = slices.Clone(r.Nodes)
	return r
}

// Replace returns the record of the session id after [Registry.SetMemory], or why that is refused.
func (r Record) Replace(id driver.SessionID, from Hash, next Record) (Record, error) {
	if err := next.Validate(); err != nil {
		return Record{}, err
	}
	if r.Manifest != from {
		return Record{}, otherManifest(id, r.Manifest, from)
	}
	if r.Number >= next.Number {
		return Record{}, errdefs.New(errdefs.Conflict, "the memory of session %q has record %d, so record %d comes too late", names.Cut(string(id)), r.Number, next.Number)
	}
	if next.Manifest == from {
		next.Nodes = r.Nodes // SetNodes may have changed them since the caller read the record
	}
	return next.Clone(), nil
}

// Amend returns the record of the session id after [Registry.PatchMemory], or why that is refused.
func (r Record) Amend(id driver.SessionID, from Version, change Patch, next Record) (Record, error) {
	if r.Version() != from {
		return Record{}, errdefs.New(errdefs.Conflict, "the memory of session %q has another checkpoint than the one that the patch is for", names.Cut(string(id)))
	}
	patch, err := r.Patch.Then(change)
	if err != nil {
		return Record{}, err
	}
	next.Manifest, next.Patch = r.Manifest, patch
	return r.Replace(id, from.Manifest, next)
}

// WithNodes returns the record of the session id after [Registry.SetNodes], or why that is refused.
func (r Record) WithNodes(id driver.SessionID, manifest Hash, nodes []string) (Record, error) {
	r.Nodes = nodes
	if err := r.Validate(); err != nil {
		return Record{}, err
	}
	if manifest.IsZero() {
		return Record{}, errdefs.New(errdefs.InvalidArguments, "nodes can be recorded only for a checkpoint, and none is named")
	}
	if r.Manifest != manifest {
		return Record{}, otherManifest(id, r.Manifest, manifest)
	}
	return r.Clone(), nil
}

// ForCopy returns the record of a session that [Registry.CopySession] makes from the session of r.
func (r Record) ForCopy() Record {
	r.Number, r.Worker, r.Stay, r.Asleep = 1, "", 0, true
	return r.Clone()
}

// CopyExists refuses a copy whose id belongs to an open session.
func CopyExists(to driver.SessionID) error {
	e := errdefs.New(errdefs.Exists, "session %q is open, so nothing was copied", names.Cut(string(to)))
	e.Hint = "close that session, or give the copy another id"
	return e
}

func otherManifest(id driver.SessionID, has, expected Hash) error {
	return errdefs.New(errdefs.Conflict, "the memory of session %q has checkpoint %.12s, not %.12s", names.Cut(string(id)), has, expected)
}
