package adaptercode

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/host/driver"
)

// With these prefixes a command's variables can change while its digest stays. So two versions of the host take over
// each other's workers, also in an upgrade, for which Command.Former doesn't count.
const (
	// AddedPrefix begins a variable that earlier versions didn't set. A digest lacks it.
	AddedPrefix = "_SNAKEPIT_ADDED_"
	// FormerPrefix stands before a variable that only earlier versions set. A digest has it without the prefix.
	FormerPrefix = "_SNAKEPIT_FORMER_"
)

// Digest is equal for two specs that start the same worker: by the same command, and with
// the same values of the knobs that a process keeps until its end. The host's environment isn't
// compared: it differs with each login and each start of a service.
func Digest(spec driver.Spec) string {
	if spec.Settings.Threads == 0 { // a released host has 1 for the default of blas_threads
		spec.Settings.Threads = 1
	}
	return DigestAsReleased(spec)
}

// DigestAsReleased is also the fingerprint that a released launcher has recorded for spec.
func DigestAsReleased(spec driver.Spec) string {
	c := spec.Command
	of := []any{c.Path, c.Args, asReleased(c.Env), c.Dir}
	// Defaults are left out, so that a fingerprint equals that of a host from before these
	// knobs.
	s := driver.WorkerSettings{Slots: spec.Settings.Slots, Threads: spec.Settings.Threads, GPUs: spec.Settings.GPUs, Limits: spec.Settings.Limits}
	if s != (driver.WorkerSettings{}) {
		of = append(of, s.Slots, s.Threads, s.GPUs, s.Limits)
	}
	if spec.Settings.AdapterArgs != "" {
		of = append(of, "SNAKEPIT_WORKER_ARGS", spec.Settings.AdapterArgs)
	}
	if spec.Settings.Edition != 0 {
		of = append(of, "edition", spec.Settings.Edition)
	}
	if c.Inherit != nil {
		of = append(of, "inherit", c.Inherit)
	}
	if spec.Settings.PerSession || spec.Settings.Sandbox != "" {
		of = append(of, "private", spec.Settings.PerSession, spec.Settings.Sandbox)
	}
	b, _ := json.Marshal(of) // strings and numbers always encode
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}

func asReleased(env []string) []string {
	env = slices.DeleteFunc(slices.Clone(env), func(pair string) bool { return strings.HasPrefix(pair, AddedPrefix) })
	for i, pair := range env {
		env[i] = strings.TrimPrefix(pair, FormerPrefix)
	}
	return env
}

// MatchesDigest reports whether spec would start a process with the recorded fingerprint, or an earlier
// version would have started such a process for spec.
func MatchesDigest(spec driver.Spec, recorded string) bool {
	if recorded == Digest(spec) || recorded == DigestAsReleased(spec) {
		return true
	}
	former := spec.Command.Former
	if former == nil {
		return false
	}
	spec.Command = *former
	return recorded == Digest(spec) || recorded == DigestAsReleased(spec)
}
