package adaptercode

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// With these prefixes a command's variables can change while its digest stays. So the next version of the host takes
// over the running workers.
const (
	// AddedPrefix begins a variable that doesn't count for the digest.
	AddedPrefix = "_SNAKEPIT_ADDED_"
	// FormerPrefix stands before a variable that the worker doesn't get under its own name. A digest has it without the prefix.
	FormerPrefix = "_SNAKEPIT_FORMER_"
)

// Digest is equal for two specs that start the same worker: by the same command, and with
// the same values of the knobs that a process keeps until its end. The host's environment isn't
// compared: it differs with each login and each start of a service.
//
// The ledger stores the digest, so a change of it replaces all workers in an upgrade.
func Digest(spec driver.Spec) string {
	c, s := spec.Command, spec.Settings
	of := []any{c.Path, c.Args, countedVariables(c.Env), c.Dir, s.Slots, cmp.Or(s.Threads, 1), s.GPUs, s.Limits}
	if s.AdapterArgs != "" {
		of = append(of, "SNAKEPIT_WORKER_ARGS", s.AdapterArgs)
	}
	if s.Edition != 0 {
		of = append(of, "edition", s.Edition)
	}
	if c.Inherit != nil {
		of = append(of, "inherit", c.Inherit)
	}
	if s.PerSession || s.Sandbox != "" {
		of = append(of, "private", s.PerSession, s.Sandbox)
	}
	b, _ := json.Marshal(of) // strings and numbers always encode
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}

func countedVariables(env []string) []string {
	env = slices.DeleteFunc(slices.Clone(env), func(pair string) bool { return strings.HasPrefix(pair, AddedPrefix) })
	for i, pair := range env {
		env[i] = strings.TrimPrefix(pair, FormerPrefix)
	}
	return env
}
