package config

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/names"
)

// These are Linux's limits, in bytes. maxVariable bounds one variable with its name. maxVariables bounds all
// variables with the pointers to them, if the stack has its usual limit.
const (
	maxVariable  = 128 << 10
	maxVariables = 2 << 20
)

// checkEnv refuses variables that no process can have, reserved variables, and masked secrets.
func checkEnv(v any) error {
	env, _ := v.(map[string]string)
	if err := checkEnvSize(env); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		switch {
		case name == "" || strings.ContainsAny(name, "=\x00") || !utf8.ValidString(name):
			return fmt.Errorf("%q is no name of an environment variable", clip(name))
		case IsReserved(name):
			return fmt.Errorf("%s is reserved: the host itself sets it", clip(name))
		}
	}
	return checkMasks(env)
}

// checkEnvSize refuses variables that are too large for a process, alone or together.
func checkEnvSize(env map[string]string) error {
	const sign, end, pointer = 1, 1, 8
	all := 0
	for name, value := range env {
		one := len(name) + sign + len(value) + end
		if one > maxVariable {
			return fmt.Errorf("%s has %d bytes with its name, and a process can't have a variable of more than %d; give the path of a file instead", clip(name), one, maxVariable)
		}
		all += one + pointer
	}
	if all > maxVariables {
		return fmt.Errorf("the %d variables take %d bytes, and a process can't have more than %d; give the path of a file instead", len(env), all, maxVariables)
	}
	return nil
}

// checkInherited accepts names of variables. A name may contain * and may begin with !.
func checkInherited(v any) error {
	patterns, _ := v.([]string)
	for _, p := range patterns {
		switch name := strings.TrimPrefix(p, "!"); {
		case slices.Contains([]string{"all", "any", "true", "yes", "on"}, strings.ToLower(p)):
			return fmt.Errorf("%q would be read as a variable's name; * stands for all variables", p)
		case slices.Contains([]string{"none", "false", "no", "off"}, strings.ToLower(p)):
			return fmt.Errorf("%q would be read as a variable's name; an empty list stands for none", p)
		case name == "" || strings.ContainsAny(name, "= \t\n\x00!"):
			return fmt.Errorf("%q isn't a valid name for an environment variable; want names with commas between them, like AWS_*, DATABASE_URL", clip(p))
		}
	}
	return nil
}

// checkCallers refuses names that aren't UTF-8, because a caller's name on the wire always is.
func checkCallers(v any) error {
	weights, _ := v.(map[string]int)
	for _, name := range slices.Sorted(maps.Keys(weights)) {
		if !utf8.ValidString(name) {
			return fmt.Errorf("the caller's name %q isn't UTF-8", clip(name))
		}
	}
	return nil
}

// IsReserved reports whether the host itself sets an environment variable for its workers. The knob env must
// not set such a variable, and Load doesn't read it as a knob.
func IsReserved(name string) bool {
	for _, prefix := range []string{"SNAKEPIT_WORKER_", "SNAKEPIT_PLUGIN", "SNAKEPIT_PYTHON_RUNTIME_"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// checkErrorTypes takes CLASS, or CLASS:TEXT.
func checkErrorTypes(v any) error {
	all, _ := v.([]string)
	for _, t := range all {
		if class, _, _ := strings.Cut(t, ":"); strings.TrimSpace(class) == "" {
			return fmt.Errorf("%q names no class of exception; write CLASS or CLASS:TEXT", clip(t))
		}
	}
	return nil
}

// checkGPUs takes a number of whole devices, or a part of one.
func checkGPUs(v any) error {
	const leastShare = 0.01
	n, _ := v.(float64)
	if n != math.Trunc(n) && (n < leastShare || n > 1) {
		return errors.New("want a whole number of GPUs, or a fraction of one GPU from 0.01 to 1")
	}
	return nil
}

func checkName(v any) error {
	if name, _ := v.(string); name != "" && !names.Valid(name) {
		return errors.New("want 1 to 64 letters, digits, '_', '.' and '-', a letter or digit first")
	}
	return nil
}

// ClusterPort is the port of a node whose address names none.
const ClusterPort = "7070"

// WithPort adds ClusterPort to an address without a port. An empty address stays empty.
func WithPort(address string) string {
	hasPort := strings.Contains(strings.TrimLeft(address, "["), ":") && !bareIPv6(address)
	if address == "" || hasPort {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), ClusterPort)
}

// bareIPv6 reports whether all colons in an address belong to an IPv6 address, so that it has no port.
func bareIPv6(address string) bool {
	return strings.HasSuffix(address, "]") || net.ParseIP(address) != nil
}

// checkAddress accepts HOST, HOST:PORT, and the empty text, which means no address.
func checkAddress(v any) error {
	address, _ := v.(string)
	if address == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(WithPort(address))
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil || strings.ContainsAny(address, " /") {
		return fmt.Errorf("%q isn't HOST:PORT", clip(address))
	}
	return nil
}

func checkAddresses(v any) error {
	all, _ := v.([]string)
	for _, address := range all {
		if err := checkAddress(address); err != nil {
			return err
		}
	}
	return nil
}
