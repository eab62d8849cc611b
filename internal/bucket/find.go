package bucket

import (
	"context"
	"errors"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxSkipped bounds Backup.Skipped.
const maxSkipped = 5

// Backup is a backup that was chosen for a restore.
type Backup struct {
	Name        string
	Flaw        string   // why it isn't whole; empty: it's whole
	Skipped     []string // a sentence for each of the newest backups that were passed over
	Generation  uint64   // of the prefix's newest backup, which a restored cluster must exceed
	Predecessor string   // the last backup of the cluster that this backup's writer hasn't yet replaced; empty: there is none
	Gaps        []Gap    // by their sessions' ids; a backup that was chosen by its name lists none

	LostBundles []string // the hashes of the deployed code that Read has found damaged, and left out

	*chunks

	index      *index
	isNamed    bool
	filling    *filling // nil: no gaps were looked for
	unsearched error    // why an archived backup wasn't searched for memory
}

// Find chooses the newest backup that has its registry, its code and its jobs, and finds older memory for the sessions
// whose checkpoint it lacks. With a name it chooses that backup as it is.
func Find(ctx context.Context, s Store, name string) (*Backup, error) {
	indexes, err := listIndexes(ctx, s)
	if err != nil {
		return nil, err
	}
	objects, err := list(ctx, s, chunkFolder, chunkKey)
	if err != nil {
		return nil, err
	}
	return choose(ctx, newHistory(s, indexes), newChunks(s, objects), name)
}

func choose(ctx context.Context, h *history, c *chunks, name string) (*Backup, error) {
	b := &Backup{chunks: c, isNamed: name != ""}
	for h.hasMore() {
		e, err := h.next(ctx)
		if err == nil {
			err = b.consider(ctx, e)
		}
		switch {
		case err != nil:
			return nil, err
		case e.index == nil:
		case b.isNamed && b.Name == nameOf(name):
			return b, nil
		case !b.isNamed && !e.isAbandoned && c.stored.lacksOnlyMemory(e.index):
			return b, b.fillGaps(ctx, h)
		}
		if len(b.Skipped) < maxSkipped {
			b.Skipped = append(b.Skipped, strings.TrimSpace(b.Name+" "+b.Flaw))
		}
	}
	return nil, errNoBackup(name, b.Skipped)
}

// consider makes b describe the backup e.
func (b *Backup) consider(ctx context.Context, e entry) error {
	if err := b.askForArchived(ctx, e.index); err != nil {
		return err
	}
	b.index, b.Name, b.Flaw, b.Predecessor = e.index, nameOf(e.key), b.flaw(e.index), ""
	if e.index == nil {
		return nil
	}
	b.Generation = max(b.Generation, e.Generation)
	if e.isAbandoned {
		b.Flaw = "is of a restored cluster whose predecessor has kept the prefix"
	} else if e.Provisional != nil {
		b.Predecessor = nameOf(e.Provisional.After)
	}
	return nil
}

func errNoBackup(name string, newest []string) error {
	if len(newest) == 0 {
		e := errdefs.New(errdefs.NotFound, "the prefix has no backup")
		e.Hint = "nothing was changed: check the URL and AWS_ENDPOINT_URL"
		return e
	}
	wanted := "backup that has its registry, its deployed code and its jobs"
	if name != "" {
		wanted = "backup " + name
	}
	e := errdefs.New(errdefs.NotFound, "the prefix has no %s; its newest are: %s", wanted, strings.Join(newest, "; "))
	e.Hint = salvageHint
	return e.Because(errNoChoice)
}

var errNoChoice = errors.New("no backup can be chosen")

const salvageHint = "nothing was changed: --backup NAME restores what that backup still has"
