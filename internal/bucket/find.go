package bucket

import (
	"context"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxSkipped bounds Backup.Skipped.
const maxSkipped = 5

// Backup is a backup that was chosen for a restore.
type Backup struct {
	Name       string
	Flaw       string   // why it isn't whole; empty: it's whole
	Skipped    []string // a sentence for each of the newest backups that were passed over
	Generation uint64   // of the prefix's newest backup, which a restored cluster must exceed

	LostBundles []string // the hashes of the deployed code that Read has found damaged, and left out

	store   Store
	stored  inventory
	index   *index
	isNamed bool
}

// Find chooses the newest whole backup. With a name it chooses that backup, whole or not.
func Find(ctx context.Context, s Store, name string) (*Backup, error) {
	indexes, err := listIndexes(ctx, s)
	if err != nil {
		return nil, err
	}
	chunks, err := list(ctx, s, chunkFolder, chunkKey)
	if err != nil {
		return nil, err
	}
	b := &Backup{store: s, stored: newInventory(chunks), isNamed: name != ""}
	for _, o := range indexes {
		if b.index, err = readIndex(ctx, s, o); err != nil {
			return nil, err
		}
		b.Name, b.Flaw = nameOf(o.Key), b.stored.flaw(b.index)
		if b.index != nil {
			b.Generation = max(b.Generation, b.index.Generation)
			if b.Name == nameOf(name) || (!b.isNamed && b.Flaw == "") {
				return b, nil
			}
		}
		if len(b.Skipped) < maxSkipped {
			b.Skipped = append(b.Skipped, strings.TrimSpace(b.Name+" "+b.Flaw))
		}
	}
	return nil, errNoBackup(name, b.Skipped)
}

func errNoBackup(name string, newest []string) error {
	if len(newest) == 0 {
		e := errdefs.New(errdefs.NotFound, "the prefix has no backup")
		e.Hint = "nothing was changed: check the URL and AWS_ENDPOINT_URL"
		return e
	}
	wanted := "whole backup"
	if name != "" {
		wanted = "backup " + name
	}
	e := errdefs.New(errdefs.NotFound, "the prefix has no %s; its newest are: %s", wanted, strings.Join(newest, "; "))
	e.Hint = salvageHint
	return e
}

const salvageHint = "nothing was changed: --backup NAME restores what that backup still has"
