package bundle

import (
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/snakepit-go/snakepit/host/userfile"
)

// hostSecrets returns patterns for the private files that a folder's configuration names, since a host
// may run from the same folder. The host that takes the deploy reports a file that is wrong.
func hostSecrets(root, config string) (all []pattern) {
	raw, _ := os.ReadFile(filepath.Join(root, config))
	text, _ := userfile.Document(raw)
	var knobs map[string]any
	_ = yaml.Unmarshal(text, &knobs)
	for _, knob := range []string{"cluster_secret_file", "http_tls_key", "tls_dir", "backup_dir"} {
		path, _ := knobs[knob].(string)
		if inside, err := filepath.Rel(root, path); err == nil {
			path = inside
		}
		if filepath.IsLocal(path) {
			all = append(all, pattern{parts: strings.Split(filepath.ToSlash(filepath.Clean(path)), "/")})
		}
	}
	return all
}
