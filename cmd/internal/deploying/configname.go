package deploying

import (
	"errors"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/bundle/packing"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ConfigFile is the path of the file that describes the deployed pools; empty: it isn't known. Nodes have
// that file as bundle.ConfigFile, and their messages call it so.
type ConfigFile string

// ConfigOf returns the file that a deploy of source takes.
func ConfigOf(source string) ConfigFile { return ConfigFile(packing.ConfigOf(source)) }

// NameIn gives the file its own name in a node's error. err may be nil.
func (f ConfigFile) NameIn(err error) error {
	var e *errdefs.Error
	if !errors.As(err, &e) || f.nameIn(e.Message) == e.Message {
		return err
	}
	named := *e
	named.Message = f.nameIn(e.Message)
	return &named
}

// nameIn leaves longer paths alone, which name a node's own file.
func (f ConfigFile) nameIn(text string) string {
	if f == "" {
		return text
	}
	bundled := regexp.MustCompile(`(^|[\s(])` + regexp.QuoteMeta(bundle.ConfigFile) + `\b`)
	return bundled.ReplaceAllStringFunc(text, func(found string) string {
		return strings.TrimSuffix(found, bundle.ConfigFile) + filepath.Base(string(f))
	})
}
