package plugin

import (
	"crypto/rand"
	"encoding/hex"
	"strings"
)

// tokenVariable holds a worker's token in its environment, and in that of its descendants. A scan of
// the process table finds these processes by the token.
const tokenVariable = "SNAKEPIT_WORKER_TOKEN"

// NewInstance returns 16 random hexadecimal digits. They mark the workers of a host, and of no other
// host, for as long as its data directory lives.
func NewInstance() string { return randomHex(8) }

// newToken makes a worker's token: the instance, and 16 random digits.
func newToken(instance string) string { return instance + randomHex(tokenDigits/2) }

// tokenDigits is how many digits of a token are the worker's own.
const tokenDigits = 16

// isTokenOf reports whether a token is of this instance. An instance that is only the
// beginning of another's name doesn't match.
func isTokenOf(token, instance string) bool {
	own, ok := strings.CutPrefix(token, instance)
	return ok && len(own) == tokenDigits
}

func randomHex(bytes int) string {
	b := make([]byte, bytes)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}
