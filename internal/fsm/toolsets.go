package fsm

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// pieceSize is the size up to which a set of tools is filled.
const pieceSize = 64 << 10

// ToolSets divides tools into sets, since a command has to fit half an entry. They're
// ordered by pool and name. A set has tools of one pool, so that nodes with the same adapter
// share it, unless there are more pools than sets that a node may offer. Equal tools give
// equal sets.
func ToolSets(tools []driver.OfferedTool) ([][]byte, error) {
	if len(tools) > maxTools {
		return nil, errdefs.New(errdefs.PayloadTooLarge, "a node offers %d tools, where %d is the limit", len(tools), maxTools)
	}
	sorted := slices.Clone(tools)
	slices.SortFunc(sorted, func(a, b driver.OfferedTool) int {
		return cmp.Or(strings.Compare(a.Pool, b.Pool), strings.Compare(a.Name, b.Name))
	})
	typed, typedErr := setsOf(sorted)
	// Only generated clients need the types, and they can ask a node that runs the pool.
	for i := range sorted {
		sorted[i].Types = ""
	}
	bare, err := setsOf(sorted)
	if err != nil || typedErr != nil || len(typed) > len(bare)+setsForTypes {
		return bare, err
	}
	return typed, nil
}

// setsForTypes is how many of the cluster's sets a node may use for the types of its tools.
const setsForTypes = 2

func setsOf(sorted []driver.OfferedTool) ([][]byte, error) {
	pieces, err := divide(sorted, onePoolPerSet)
	if err == nil && len(pieces) > maxOffered {
		pieces, err = divide(sorted, mixedPools)
	}
	if err == nil && len(pieces) > maxOffered {
		return nil, errdefs.New(errdefs.PayloadTooLarge, "%d tools are described in more than %d KiB", len(sorted), maxOffered*pieceSize>>10)
	}
	return pieces, err
}

// The values for the parameter mixed of divide.
const (
	mixedPools    = true
	onePoolPerSet = false
)

// divide fills sets with sorted tools, of several pools each if mixed is set.
func divide(sorted []driver.OfferedTool, mixed bool) (pieces [][]byte, err error) {
	for len(sorted) > 0 {
		set, taken := fill(sorted, mixed)
		content, err := toolSetToWire(set)
		if err != nil {
			return nil, errdefs.Wrap(errdefs.InvalidArguments, err, "the tools of pool %q can't be written down", sorted[0].Pool)
		}
		if len(content) > maxToolSet {
			return nil, errdefs.New(errdefs.PayloadTooLarge, "tool %s is described in %d bytes, where %d is the limit", names.Cut(sorted[0].Name), len(content), maxToolSet)
		}
		pieces = append(pieces, content)
		sorted = sorted[taken:]
	}
	return pieces, nil
}

// fill takes tools from the front, at least one of them.
func fill(tools []driver.OfferedTool, mixed bool) (set *snakepitv1.ToolSet, taken int) {
	set = &snakepitv1.ToolSet{}
	size := 0
	for _, t := range tools {
		w := offeredToWire(t)
		size += proto.Size(w) + 8
		needsOwnSet := !mixed && t.Pool != tools[0].Pool
		endsSet := size > pieceSize || needsOwnSet
		if taken > 0 && endsSet {
			break
		}
		set.Tools = append(set.Tools, w)
		taken++
	}
	return set, taken
}
