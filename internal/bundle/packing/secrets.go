package packing

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/snakepit-go/snakepit/internal/userfile"
)

// hostSecrets returns patterns for the private files that a folder's configuration names, since a host
// may run from the same folder. The host that takes the deploy reports a file that is wrong. Package
// config can't read it here, since it may need variables that only the nodes have.
func hostSecrets(root, config string) (all []pattern, _ error) {
	raw, _ := os.ReadFile(filepath.Join(root, config))
	text, err := userfile.Text(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", config, err)
	}
	var knobs map[string]any
	_ = yaml.Unmarshal(text, &knobs)
	texts := textsOf(knobs, "")
	for _, knob := range []string{"cluster_secret_file", "http_tls_key", "tls_dir", "backup_dir"} {
		path := expand(texts[knob])
		if inside, err := filepath.Rel(root, path); err == nil {
			path = inside
		}
		if filepath.IsLocal(path) {
			all = append(all, pattern{parts: strings.Split(filepath.ToSlash(filepath.Clean(path)), "/")})
		}
	}
	return all, nil
}

// textsOf lists the texts in a group of knobs, by the knobs' full names.
func textsOf(group map[string]any, prefix string) map[string]string {
	all := map[string]string{}
	for key, value := range group {
		name := prefix + strings.NewReplacer("-", "_", ".", "_").Replace(strings.ToLower(key))
		switch v := value.(type) {
		case string:
			all[name] = v
		case map[string]any:
			maps.Copy(all, textsOf(v, name+"_"))
		}
	}
	return all
}

func expand(path string) string {
	path = os.Expand(path, func(variable string) string {
		name, otherwise, _ := strings.Cut(variable, ":-")
		return cmp.Or(os.Getenv(name), otherwise)
	})
	if rest, found := strings.CutPrefix(path, "~/"); found {
		return filepath.Join(userfile.Home(os.Getenv), rest)
	}
	return path
}
