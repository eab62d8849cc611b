package packer

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/cmd/host/internal/deploying"
	"github.com/snakepit-go/snakepit/host/userfile"
	"github.com/snakepit-go/snakepit/internal/pack"
)

var (
	// credentials matches a user or a token with the password, as the URL of an index or a repository has them.
	credentials = regexp.MustCompile(`(?i)(https?://)[^\s/"'?#]+@`)
	// ofInstallers matches the paths of files that only installers read.
	ofInstallers = regexp.MustCompile(`(?i)(requirements|constraints).*\.(txt|in)$|\.lock$|/(pyproject|uv|pdm|poetry|pylock[^/]*)\.toml$|/(pip\.conf|pip\.ini|setup\.cfg|Pipfile|PKG-INFO)$`)
	// forInstallers matches what other files say to an installer: a script's block, a line that names an index, and a requirement with a URL.
	forInstallers = regexp.MustCompile(`(?im)# /// script\s*\n(#.*\n)+|^.*(--(extra-|default-)?index|find-links|(PIP|UV)_\w*(INDEX|LINKS)|pip3? install).*|^\s*(-[ifrce] |git\+|[\w.\[\],-]+ ?@ ?(git\+)?https?:).*`)
)

// removePasswords takes the credentials out of the URLs that the adapter's folder has for installers. Other
// URLs stay as they are, since the tools may need them.
func (d *draft) removePasswords() error {
	var changed []string
	for _, name := range d.entries.Names() {
		own, isOwn := strings.CutPrefix(name, pack.AppFolder+"/")
		if !isOwn {
			continue
		}
		isList := ofInstallers.MatchString(name) || path.Join(d.source.folder, own) == d.source.spec.Requirements
		had, err := d.rewrite(name, func(text string) (string, error) { return withoutIndexPasswords(text, isList), nil })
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
	return nil
}

func withoutIndexPasswords(raw string, isList bool) string {
	decoded, err := userfile.Document([]byte(raw))
	if err != nil {
		decoded = []byte(raw)
	}
	text := string(decoded)
	if slices.Contains(decoded, 0) || !strings.Contains(text, "://") || !credentials.MatchString(text) {
		return raw
	}
	if isList {
		return withoutCredentials(text)
	}
	if clean := forInstallers.ReplaceAllStringFunc(text, withoutCredentials); clean != text {
		return clean
	}
	return raw
}

func withoutCredentials(text string) string { return credentials.ReplaceAllString(text, "$1") }
