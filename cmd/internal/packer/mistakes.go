package packer

import (
	"os"
	"path"
	"regexp"
	"strings"

	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

// The builder reads a script's block by the same lines, in python/build_environment/formats.py.
var (
	blockStart = regexp.MustCompile(`(?m)^\x{feff}?# /// script *\r?$`)
	blockEnd   = regexp.MustCompile(`(?m)^# /// *\r?$`)
)

// warnOfAdapter names the mistakes in the adapter's own file that would otherwise show only when the pack starts.
// whyInvalid is the compiler's error, or empty.
func (d *draft) warnOfAdapter(name, whyInvalid string) {
	own := strings.TrimPrefix(name, pack.AppFolder+"/")
	if whyInvalid != "" {
		d.warnf("%s isn't valid in Python %s, so no worker will start: %s; correct the file, and pack again", own, d.python.Version, whyInvalid)
	}
	text, _ := os.ReadFile(d.entries[name].Source) // the compiler has read it
	if hasOpenBlock(text) {
		d.warnf("the script block of %s has no end, so the pack lacks its packages: end it with the line `# ///`, and pack again", own)
	}
}

func hasOpenBlock(script []byte) bool {
	if text, err := userfile.Text(script); err == nil { // A script may declare another encoding.
		script = text
	}
	start := blockStart.FindIndex(script)
	return start != nil && !blockEnd.Match(script[start[1]:])
}

// isAdapter reports whether an entry of the pack is the adapter's own file. A module may lie in a folder such as src.
func (s source) isAdapter(name string) bool {
	if file := python.File(s.adapter); file != "" {
		return name == path.Join(pack.AppFolder, file)
	}
	module, _, _ := strings.Cut(s.adapter, ":")
	stem := "/" + strings.ReplaceAll(module, ".", "/")
	isModule := strings.HasSuffix(name, stem+".py") || strings.HasSuffix(name, stem+"/__init__.py")
	return isModule && strings.HasPrefix(name, pack.AppFolder+"/")
}
