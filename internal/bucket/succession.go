package bucket

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// missedIntervals is how many of its intervals a cluster must miss before its prefix passes to a restored cluster.
	missedIntervals = 2
	// unscheduledInterval is the least interval of a cluster that writes to a prefix only on demand.
	unscheduledInterval = 24 * time.Hour
)

// provisional marks the backups that a restored cluster writes while its predecessor may be alive.
type provisional struct {
	Cluster string    `json:"cluster"` // the writer's
	After   string    `json:"after"`   // the key of the predecessor's last backup
	Until   time.Time `json:"until"`   // the first backup after that takes the prefix
}

// claim gives the backup its key, and marks it as provisional while the prefix is a predecessor's. It refuses
// another cluster's prefix. It returns the garbage of the backup that this one follows.
func (p *prefix) claim(ctx context.Context, l *lock, interval time.Duration) (garbage []string, err error) {
	newest, own, err := p.findOwn(ctx)
	p.next.key = newIndexKey(l.Generation, l.Number)
	switch {
	case err != nil || newest.index == nil:
		return nil, err
	case own.index == nil:
		return newest.Garbage, p.succeed(l, newest, interval)
	case own.key != newest.key && !follows(newest.key, own.key):
		return nil, errOtherCluster(newest.key)
	}
	p.ownKey = own.key
	if own.Provisional != nil && time.Now().Before(own.Provisional.Until) {
		p.makeProvisional(l, *own.Provisional)
	}
	if p.next.key <= newest.key {
		return nil, errOtherCluster(newest.key)
	}
	return own.Garbage, nil
}

// findOwn returns the newest backup, and this cluster's newest if only provisional backups have come after it.
func (p *prefix) findOwn(ctx context.Context) (newest, own entry, err error) {
	for h := newHistory(p.store, p.indexes); h.hasMore(); {
		e, err := h.next(ctx)
		if err != nil {
			return newest, own, err
		}
		if e.index == nil {
			continue
		}
		if newest.index == nil {
			newest = e
		}
		if p.next.hasWriterOf(e.index) {
			return newest, e, nil
		}
		if e.Provisional == nil {
			break
		}
	}
	return newest, own, nil
}

// hasWriterOf reports whether x is of the cluster that wrote earlier. A host that becomes a node stays the same writer.
func (x *index) hasWriterOf(earlier *index) bool {
	cluster := earlier.Cluster
	if earlier.Provisional != nil {
		cluster = earlier.Provisional.Cluster
	}
	return x.Lineage == earlier.Lineage && (x.Cluster == cluster || (cluster == "" && x.Generation == earlier.Generation))
}

// succeed begins the provisional backups of a cluster that was restored since the newest backup. interval stands in
// for that of a predecessor whose release doesn't record it.
func (p *prefix) succeed(l *lock, newest entry, interval time.Duration) error {
	if p.next.Lineage != newest.Lineage || p.next.Generation <= newest.Generation {
		return errOtherCluster(newest.key)
	}
	begun, _ := readRecord[provisional](l.registry, successionKey(p.at))
	if begun.Cluster == p.next.Cluster && begun.After != newest.key {
		e := errdefs.New(errdefs.WrongCluster, "the cluster that this one was restored from has written the backup %s, and keeps the prefix; "+
			"this cluster writes and deletes nothing in the prefix of another cluster", nameOf(newest.key))
		e.Hint = "give this cluster another prefix"
		return e
	}
	if newest.Interval > 0 {
		interval = newest.Interval
	} else {
		interval = max(interval, longestGap(p.indexes))
	}
	until := time.Now().Add(missedIntervals * interval)
	if newest.Provisional != nil && newest.Provisional.Until.After(until) { // An earlier predecessor may be alive too.
		until = newest.Provisional.Until
	}
	p.makeProvisional(l, provisional{Cluster: p.next.Cluster, After: newest.key, Until: until})
	return nil
}

// makeProvisional leaves the prefix open to the predecessor, whatever its release. The key sorts between
// the predecessor's last backup and its next, and an index without a cluster admits any writer of its lineage.
func (p *prefix) makeProvisional(l *lock, terms provisional) {
	p.next.Provisional, p.next.Cluster = &terms, ""
	p.next.key = indexKeyAt(fmt.Sprintf("%s%010d", positionOf(terms.After), l.Number))
}

// follows reports whether key is that of a provisional backup, which a successor has written after the backup earlier.
func follows(key, earlier string) bool {
	rest, hasPrefix := strings.CutPrefix(positionOf(key), positionOf(earlier))
	return hasPrefix && rest != ""
}

// noteSuccession records a cluster's first provisional backup in its registry. The bucket can't tell the cluster
// later that the predecessor has written again, since the predecessor may have pruned that backup.
func (p *prefix) noteSuccession(ctx context.Context, l *lock) error {
	if p.next.Provisional == nil || p.ownKey != "" {
		return nil
	}
	return writeRecord(ctx, l.registry, successionKey(p.at), p.next.Provisional, replicated.AnyVersion)
}

// successionKey has a hash, since a URL may be as long as a record's key.
func successionKey(at files.BucketURL) string {
	return fmt.Sprintf("succession %x", sha256.Sum256([]byte(at.String())))
}

// longestGap is the longest time between two backups in a row.
func longestGap(indexes []Object) (gap time.Duration) {
	for i := 1; i < len(indexes); i++ {
		gap = max(gap, timeOf(indexes[i-1].Key).Sub(timeOf(indexes[i].Key)))
	}
	return min(gap, 365*unscheduledInterval) // A wrong clock may have left any time.
}

func errOtherCluster(key string) error {
	e := errdefs.New(errdefs.WrongCluster, "the prefix has the backup %s of another cluster, so this cluster writes and deletes nothing there", nameOf(key))
	e.Hint = "give this cluster another prefix; if its sessions are lost, `snakepit cluster restore` brings back those of that backup"
	return e
}
