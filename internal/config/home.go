package config

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/snakepit-go/snakepit/internal/userfile"
)

// homeFunc puts the home folder in the place of a path's ~.
type homeFunc func(path, home string) (string, error)

// homePath replaces a leading ~ by the home folder if the knob's value is a path. It returns any other value
// unchanged.
func (r *reader) homePath(k *Knob, value any, at Origin) (any, error) {
	path, ok := value.(string)
	if k.home == nil || !ok {
		return value, nil
	}
	if at.Kind == FromFile && strings.ContainsAny(path, "\t\r\n") && !strings.HasPrefix(path, execPrefix) {
		return nil, fmt.Errorf("%q has a tab or a line end; YAML reads \\t and \\n in double quotes as escapes, so write the path in single quotes", clip(path))
	}
	if trimmed := strings.TrimLeft(path, " "); strings.HasPrefix(trimmed, "/") || strings.HasPrefix(trimmed, "~") {
		path = trimmed // KNOB= /x would make a folder that is called " "
	}
	home := userfile.Home(func(name string) string {
		v, _ := r.env(name)
		return v
	})
	return k.home(path, cmp.Or(home, r.src.Home))
}

// execPrefix begins an adapter that is a command line.
const execPrefix = "exec:"

// adapterHome is the homeFunc of the knob adapter, which is FILE.py:CLASS or exec:PROGRAM. The arguments of a
// PROGRAM stay as they are.
func adapterHome(adapter, home string) (string, error) {
	line, ok := strings.CutPrefix(adapter, execPrefix)
	if !ok {
		return userfile.Expand(adapter, home)
	}
	line = strings.TrimLeft(line, " \t\n")
	end := strings.IndexAny(line+" ", " \t\n")
	program, err := userfile.Expand(line[:end], home)
	if err != nil || program == line[:end] {
		return adapter, err
	}
	if strings.ContainsAny(program, " \t\n'\"") {
		program = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(program) + `"`
	}
	return execPrefix + program + line[end:], nil
}
