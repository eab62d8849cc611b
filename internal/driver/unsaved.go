package driver

import "maps"

// UnsavedKey is in the state of a session that has lost what its hooks keep, until someone accepts that loss. Only the
// host writes the key, tools don't see it, and the limits of a state don't count it.
const UnsavedKey = reserved + "unsaved"

// UnsavedMark returns the change that sets UnsavedKey.
func UnsavedMark() StateChange {
	const msgpackTrue = 0xc3
	return StateChange{Key: UnsavedKey, Value: []byte{msgpackTrue}}
}

// StateForTools returns a state without UnsavedKey. It doesn't change its argument, and may return that.
func StateForTools(state map[string]StateValue) map[string]StateValue {
	if _, isUnsaved := state[UnsavedKey]; isUnsaved {
		state = maps.Clone(state)
		delete(state, UnsavedKey)
	}
	return state
}
