package discover

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// InstancesFolder has the data directories of the instances of a data directory.
const InstancesFolder = "instances"

// InstanceDir is the data directory of an instance: DIR/instances/NAME, or dir itself
// if instance is empty. Errors: invalid_config for a name that isn't allowed, and for
// an instance of no data directory.
func InstanceDir(dir, instance string) (string, error) {
	switch {
	case instance == "":
		return dir, nil
	case !isInstanceName(instance):
		return "", &errdefs.Error{
			Reason: errdefs.InvalidConfig, Path: "instance", Message: "an instance can't be named " + clip(instance),
			Hint: "up to 64 letters, digits, '_', '.' and '-', a letter or digit first",
		}
	case dir == "":
		return "", &errdefs.Error{
			Reason: errdefs.InvalidConfig, Path: "instance", Message: "an instance needs a data directory",
			Hint: "set DataDir too, or leave Instance out: a private host has a folder of its own anyway",
		}
	}
	return filepath.Join(dir, InstancesFolder, instance), nil
}

// clip quotes text, of which it keeps 80 bytes.
func clip(text string) string {
	const most = 80
	if len(text) > most {
		text = text[:most] + "…"
	}
	return strconv.Quote(text)
}

func isInstanceName(name string) bool {
	ok, _ := regexp.MatchString(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$`, name) // the pattern is sound
	return ok
}

// Instances lists the instances of a data directory.
func Instances(dir string) []string {
	var names []string
	entries, _ := os.ReadDir(filepath.Join(dir, InstancesFolder)) // without the folder there are no instances
	for _, e := range entries {
		if e.IsDir() && isInstanceName(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names
}
