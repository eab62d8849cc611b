package names

// IsBridgeVariable reports whether an environment variable is read by the Python package
// snakepit_bridge. It has the prefix of knobs, but belongs to workers.
func IsBridgeVariable(name string) bool {
	switch name {
	case "SNAKEPIT_UNSERIALIZABLE_DETAIL", "SNAKEPIT_UNSERIALIZABLE_REPR_MAXLEN", "SNAKEPIT_TOLIST_MAX_ELEMENTS", "SNAKEPIT_ALLOW_PICKLE":
		return true
	}
	return false
}
