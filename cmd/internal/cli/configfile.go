package cli

import (
	"cmp"
	"os"
	"strings"

	"github.com/snakepit-go/snakepit/internal/discover"
)

// configVariable names the configuration file where no -c does.
const configVariable = discover.ConfigVariable

// configFile returns the configuration file that a command reads: the flag's file, or else the
// environment's. The result is empty if neither names a file.
func (p *program) configFile(flag string) (string, error) {
	if flag != "" {
		return p.file(flag)
	}
	return p.file(p.getenv(configVariable))
}

// configArgument returns the file that a command is about. The command's argument comes first, then
// -c, then configVariable.
func (p *program) configArgument(flag string, args []string) (string, error) {
	return p.configFile(cmp.Or(strings.Join(args, ""), flag))
}

// usualFile is what the manual calls a configuration.
const usualFile = "snakepit.yaml"

// lookedForFile says why there's no configuration file, and which file may be meant.
func (p *program) lookedForFile() string {
	text := configVariable + " isn't set"
	if _, err := os.Stat(usualFile); err == nil {
		text += "; there is a " + usualFile + " here, which is only read if it's named"
	}
	return text
}

// hereIs returns a hint at the configuration in the current folder, for a user who starts a host
// without a configuration file.
func (p *program) hereIs(file string) string {
	if _, err := os.Stat(usualFile); err != nil || file != "" {
		return ""
	}
	return "\nThere is a " + usualFile + " here: `snakepit serve " + usualFile + "`"
}
