package bucket

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// format is the number of the layout.
	format = 1

	indexFolder = "backups/"
	chunkFolder = "chunks/"

	timeLayout = "20060102T150405Z"
	// lacksCode begins index.Lacks if the backup lacks the code in force.
	lacksCode = "the deployed code"
	// lacksJobs begins index.Lacks if the backup has that code, and lacks the host's jobs.
	lacksJobs = "the stored jobs"

	maxChunk = 1 << 20
	// maxObjects bounds a listing, and maxIndex the bytes of an index that names so many.
	maxObjects = 4_000_000
	maxIndex   = 100 * maxObjects
)

// Objects with other keys are left alone.
var (
	indexKey = regexp.MustCompile(`^backups/\d+-\d+-\d{8}T\d{6}Z\.json$`)
	chunkKey = regexp.MustCompile(`^chunks/[0-9a-f]{64}-\w+$`)
)

// index describes a backup. It's the last object that the backup writes. Chunks are named by their SHA-256 in hex.
type index struct {
	Format     int    `json:"format"`
	Lineage    string `json:"lineage"` // the same for a cluster and for all that are restored from it
	Cluster    string `json:"cluster"` // empty for a host that was never a node, and in a provisional backup
	Generation uint64 `json:"generation"`
	Lacks      string `json:"lacks,omitempty"` // what the backup was to include and couldn't read
	HasMemory  bool   `json:"has_memory"`

	Interval    time.Duration `json:"interval,omitempty"`    // until the writer's next backup is expected; zero: its release doesn't say
	Provisional *provisional  `json:"provisional,omitempty"` // nil: the prefix is the writer's

	Registry    []string            `json:"registry"`    // the chunks of a backup file, up to its checkpoints
	Checkpoints []string            `json:"checkpoints"` // the chunks of a text with a checkpointLine on each line
	Bundles     map[string][]string `json:"bundles"`     // the chunks of each deployed archive, by its hash

	// Jobs has the chunks of the SQLite store of jobs. A release without jobs ignores it, and its pruning keeps all of Chunks.
	Jobs []string `json:"jobs,omitempty"`
	// HasLostJobs says that the host's store of jobs was damaged, and so is left out.
	HasLostJobs bool `json:"lost_jobs,omitempty"`

	Chunks  map[string]int64 `json:"chunks"`  // all that the backup needs, with their sizes
	Garbage []string         `json:"garbage"` // the keys that its writer may delete, and no later backup may use
}

// checkpointLine is a checkpoint as proto/MEMORY.md defines it.
type checkpointLine struct {
	ID      string   `json:"id"` // as the registry names it
	Session string   `json:"session"`
	Layout  []byte   `json:"layout"`
	Chunks  []string `json:"chunks"`
}

// newIndexKey sorts by age whatever the clocks say.
func newIndexKey(generation, number uint64) string {
	return indexKeyAt(fmt.Sprintf("%08d-%010d", generation, number))
}

func indexKeyAt(position string) string {
	return fmt.Sprintf("%s%s-%s.json", indexFolder, position, time.Now().UTC().Format(timeLayout))
}

// positionOf returns the part of an index's key that orders it: the name without the time.
func positionOf(key string) string {
	name := nameOf(key)
	return name[:max(0, strings.LastIndex(name, "-"))]
}

func timeOf(key string) time.Time {
	at, _ := time.Parse(timeLayout, strings.TrimPrefix(nameOf(key), positionOf(key)+"-")) // indexKey has checked the form
	return at
}

func nameOf(key string) string {
	return strings.TrimSuffix(strings.TrimPrefix(key, indexFolder), ".json")
}

func list(ctx context.Context, s Store, folder string, keys *regexp.Regexp) (all []Object, err error) {
	seen := 0
	err = s.List(ctx, folder, func(o Object) error {
		seen++
		if seen > maxObjects {
			return errTooManyObjects()
		}
		if keys.MatchString(o.Key) {
			all = append(all, o)
		}
		return nil
	})
	return all, err
}

func errTooManyObjects() error {
	return errdefs.New(errdefs.PayloadTooLarge, "a prefix holds at most %d objects; use a new prefix, and a lower backup_keep", maxObjects)
}

// listIndexes lists the backups, newest first.
func listIndexes(ctx context.Context, s Store) ([]Object, error) {
	all, err := list(ctx, s, indexFolder, indexKey)
	slices.SortFunc(all, func(a, b Object) int { return strings.Compare(b.Key, a.Key) })
	return all, err
}

// readIndex returns nil for an index that is damaged.
func readIndex(ctx context.Context, s Store, o Object) (*index, error) {
	if o.Size > maxIndex {
		return nil, nil
	}
	text, err := s.Get(ctx, o)
	if err != nil {
		return nil, err
	}
	var x index
	isValid := json.Unmarshal(text, &x) == nil // Format is set even if another field has a new type.
	if x.Format > format {
		e := errdefs.New(errdefs.VersionMismatch, "backup %s has layout %d, and this program knows %d", nameOf(o.Key), x.Format, format)
		e.Hint = "use the program that wrote it, or a newer one"
		return nil, e
	}
	if !isValid || x.Format != format {
		return nil, nil
	}
	return &x, nil
}

// inventory has the objects of each chunk.
type inventory map[string][]Object

func (v inventory) add(o Object) { v[hashOf(o)] = append(v[hashOf(o)], o) }

func hashOf(chunk Object) string {
	hash, _, _ := strings.Cut(strings.TrimPrefix(chunk.Key, chunkFolder), "-")
	return hash
}

func (v inventory) has(hash string, size int64) bool {
	return slices.ContainsFunc(v[hash], func(o Object) bool { return o.Size == size })
}

// hasReadable is has for an object that isn't archived.
func (v inventory) hasReadable(hash string, size int64) bool {
	return slices.ContainsFunc(v[hash], func(o Object) bool { return o.Size == size && !o.IsArchived })
}

// hasAll reports whether v has these chunks of a backup.
func (v inventory) hasAll(x *index, hashes []string) bool {
	return !slices.ContainsFunc(hashes, func(hash string) bool { return !v.has(hash, x.Chunks[hash]) })
}

// lacksOnlyMemory reports whether a backup is whole, or lacks only checkpoints.
func (v inventory) lacksOnlyMemory(x *index) bool {
	parts := append(slices.Collect(maps.Values(x.Bundles)), x.Registry, x.Checkpoints, x.Jobs)
	return !IsPassedOver(x.Lacks) && v.hasAll(x, slices.Concat(parts...))
}

// IsPassedOver reports whether a Report.Lacks names the deployed code or the jobs, so that a restore takes the backup
// only by its name.
func IsPassedOver(lacks string) bool {
	return strings.HasPrefix(lacks, lacksCode) || strings.HasPrefix(lacks, lacksJobs)
}

// flaw says why a backup isn't whole; empty: it's whole.
func (v inventory) flaw(x *index) string {
	if x == nil {
		return "has a damaged index"
	}
	if x.Lacks != "" {
		return "lacks " + x.Lacks
	}
	for hash, size := range x.Chunks {
		if !v.has(hash, size) {
			return "needs chunks that the bucket lacks"
		}
	}
	return ""
}
