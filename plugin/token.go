package plugin

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/host/driver"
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

// startedBy reports whether spec would start a process with the recorded fingerprint, or an earlier
// version would have started such a process for spec.
func startedBy(spec driver.Spec, recorded string) bool {
	if recorded == fingerprint(spec) || recorded == digestOf(spec) {
		return true
	}
	former := spec.Command.Former
	if former == nil {
		return false
	}
	spec.Command = *former
	return recorded == fingerprint(spec) || recorded == digestOf(spec)
}

// fingerprint is equal for two specs that start the same worker: by the same command, and with
// the same values of the knobs that a process keeps until its end. The host's environment isn't
// compared: it differs with each login and each start of a service.
func fingerprint(spec driver.Spec) string {
	if spec.Settings.Threads == 0 { // a released host has 1 for the default of blas_threads
		spec.Settings.Threads = 1
	}
	return digestOf(spec)
}

// digestOf is also the fingerprint that a released launcher has recorded for spec.
func digestOf(spec driver.Spec) string {
	c := spec.Command
	of := []any{c.Path, c.Args, c.Env, c.Dir}
	// Defaults are left out, so that a fingerprint equals that of a host from before these
	// knobs.
	s := driver.WorkerSettings{Slots: spec.Settings.Slots, Threads: spec.Settings.Threads, GPUs: spec.Settings.GPUs, Limits: spec.Settings.Limits}
	if s != (driver.WorkerSettings{}) {
		of = append(of, s.Slots, s.Threads, s.GPUs, s.Limits)
	}
	if spec.Settings.AdapterArgs != "" {
		of = append(of, argumentsVariable, spec.Settings.AdapterArgs)
	}
	if c.Inherit != nil {
		of = append(of, "inherit", c.Inherit)
	}
	if hasPrivateFolder(spec) {
		of = append(of, "private", spec.Settings.PerSession, spec.Settings.Sandbox)
	}
	b, _ := json.Marshal(of) // strings and numbers always encode
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}
