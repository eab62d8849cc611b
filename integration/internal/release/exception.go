package release

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// every stands in an exception for all releases, later ones too.
const every = "all"

// Exception is a line `RELEASE WHAT # REASON` in a list of what isn't checked against a release.
type Exception struct {
	Release string // a short hash, or "all"
	What    string
	Reason  string
	Where   string // the list's name and the line's number
}

// AppliesTo reports whether the exception is made for r.
func (e Exception) AppliesTo(r Release) bool { return e.Release == every || e.Release == r.String() }

// ParseExceptions reads the text of the list with this name. Empty lines, and lines that begin with
// #, are skipped. The error names each line without a reason or with an unknown release.
func ParseExceptions(name, text string) ([]Exception, error) {
	var all []Exception
	var wrong []error
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		subject, reason, _ := strings.Cut(line, " # ")
		of, what, _ := strings.Cut(subject, " ")
		e := Exception{Release: of, What: strings.TrimSpace(what), Reason: strings.TrimSpace(reason), Where: fmt.Sprintf("%s:%d", name, i+1)}
		switch {
		case !slices.ContainsFunc(All(), e.AppliesTo):
			wrong = append(wrong, fmt.Errorf("%s: %q is no release: begin the line with one of %v, or with %s", e.Where, of, All(), every))
		case e.What == "" || e.Reason == "":
			wrong = append(wrong, fmt.Errorf("%s: an exception needs a subject and a reason: RELEASE WHAT # REASON", e.Where))
		default:
			all = append(all, e)
		}
	}
	return all, errors.Join(wrong...)
}
