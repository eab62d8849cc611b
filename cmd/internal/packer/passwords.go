package packer

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/cmd/internal/deploying"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

var (
	// credentials matches a user or a token with the password, as the URL of an index or a repository has them.
	credentials = regexp.MustCompile(`(?i)(https?://)[^\s/"?#]+@`)
	// ofInstallers matches the paths of files that only installers read.
	ofInstallers = regexp.MustCompile(`(?i)(requirements|constraints).*\.(txt|in)$|\.lock$|/(pyproject|uv|pdm|poetry|pylock[^/]*)\.toml$|/(pip\.conf|pip\.ini|setup\.cfg|Pipfile|PKG-INFO)$`)
	scriptBlock  = regexp.MustCompile(`# /// script\s*[\r\n](#[^\r\n]*(\r\n?|\n))+`)
	// forInstallers matches a line that names an index, or a requirement with a URL.
	forInstallers = regexp.MustCompile(`(?i)(^|[\r\n])(\s*-[ifrce] |[^\r\n]*(index-url|--(default-)?index|find-links|(?-i:\b(PIP|UV)_\w+)|pip3? install|git\+|@ ?https?:|\.whl))[^\r\n]*`)
	// password matches what may be a password for anything.
	password = regexp.MustCompile(`://[^\s/"?#:]*:[^\s/"?#$]+@|UV_\w+_PASSWORD`)
)

// removePasswords takes the credentials out of the URLs that the adapter's folder has for installers. It only
// warns of other passwords, since the tools may need them.
func (d *draft) removePasswords() error {
	var changed, doubtful []string
	for _, name := range d.entries.Names() {
		own, isOwn := strings.CutPrefix(name, pack.AppFolder+"/")
		if !isOwn {
			continue
		}
		had, err := d.rewrite(name, func(text string) (string, error) {
			text = withoutIndexPasswords(name, text)
			if !strings.Contains(text, "\x00") && password.MatchString(text) {
				doubtful = append(doubtful, own)
			}
			return text, nil
		})
		if err != nil {
			return err
		}
		if had {
			changed = append(changed, own)
		}
	}
	if len(changed) > 0 {
		d.sayf("left out the passwords of indexes in: %s", deploying.ListPaths(changed))
	}
	if len(doubtful) > 0 {
		d.warnf("anyone who has the pack can read what look like passwords in %s", deploying.ListPaths(doubtful))
	}
	return nil
}

// withoutIndexPasswords changes no code, and of a file that isn't an installer's only single lines.
func withoutIndexPasswords(name, raw string) string {
	decoded, err := userfile.Verbatim([]byte(raw))
	if err != nil {
		decoded = []byte(raw)
	}
	text, parts := string(decoded), forInstallers
	switch {
	case slices.Contains(decoded, 0) || !strings.Contains(text, "://") || !credentials.MatchString(text):
		return raw
	case ofInstallers.MatchString(name):
		return withoutCredentials(text)
	case path.Ext(name) == ".py":
		parts = scriptBlock
	}
	if clean := parts.ReplaceAllStringFunc(text, withoutCredentials); clean != text {
		return clean
	}
	return raw
}

func withoutCredentials(text string) string { return credentials.ReplaceAllString(text, "$1") }
