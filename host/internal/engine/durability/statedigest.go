package durability

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func (k *Keeper) stateDigest(ctx context.Context, id driver.SessionID) (uint64, error) {
	state, err := k.registry.State(ctx, id)
	return digestOf(driver.StateForTools(state)), err
}

// hasState reports whether a session's state has any key. It also returns true if the state can't be read.
func (k *Keeper) hasState(ctx context.Context, id driver.SessionID) bool {
	state, err := k.registry.State(ctx, id)
	return err != nil || len(state) > 0
}

// digestOf returns a hash of the keys and values of a session's state. It leaves out the values' version numbers, because
// copying a session or restoring it from a backup changes them.
func digestOf(state map[string]driver.StateValue) uint64 {
	var all []byte
	for _, key := range slices.Sorted(maps.Keys(state)) {
		all = append(binary.AppendUvarint(all, uint64(len(key))), key...)
		all = append(binary.AppendUvarint(all, uint64(len(state[key].Bytes))), state[key].Bytes...)
	}
	return xxhash.Sum64(all)
}
