package toolhints

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"strings"
)

// The host names sessions for MCP in two forms: for a model that asks for a session, and for a client's connection.
// All nodes of a cluster must agree on both, so they must not change.
const (
	namePrefix = "mcp-"
	// The parts of a model's name have so many letters, of five bits each.
	randomLetters, checkLetters = 20, 6
	// A connection's name has so many bytes of a hash, in hexadecimal.
	connectionBytes = 13
)

// TaskPrefix begins the id that the host makes for the call of an MCP task.
const TaskPrefix = "mcp-task-"

// NameForModel returns the name of a session that a model has asked for. seed is random. The name ends in a checksum, by
// which every node and every later host knows it without a record.
func NameForModel(seed string) string { return withChecksum(lettersOf("name "+seed, randomLetters)) }

// IsNamedForModel reports whether NameForModel has made a name.
func IsNamedForModel(name string) bool {
	letters := strings.TrimPrefix(name, namePrefix)
	return len(letters) > randomLetters && name == withChecksum(letters[:randomLetters])
}

// NameForConnection returns the name of a session that serves a client's connection. The name doesn't reveal key.
func NameForConnection(key []byte) string {
	sum := sha256.Sum256(key)
	return namePrefix + hex.EncodeToString(sum[:connectionBytes])
}

// IsNamedForConnection reports whether a session's name has the form of NameForConnection. The name may follow its
// owner's prefix.
func IsNamedForConnection(name string) bool {
	if _, own, hasOwner := strings.Cut(name, "/"); hasOwner {
		name = own
	}
	sum, _ := hex.DecodeString(strings.TrimPrefix(name, namePrefix)) // After an error, the comparison fails.
	return len(sum) == connectionBytes && name == namePrefix+hex.EncodeToString(sum)
}

func withChecksum(random string) string {
	return namePrefix + random + lettersOf("check "+random, checkLetters)
}

func lettersOf(text string, count int) string {
	sum := sha256.Sum256([]byte(text))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:count])
}
