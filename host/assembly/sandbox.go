package assembly

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// sandboxFlag makes an SDK that has no sandbox end before it imports the adapter.
const sandboxFlag = "--sandbox"

// addSandbox gives a pool the policy and the command that its knobs ask for.
func addSandbox(pc *pool.Config, p config.Pool) error {
	k := p.Settings
	if !k.Sandbox {
		return nil
	}
	read, err := readablePaths(p)
	if err != nil {
		return err
	}
	code := confineCommand(&pc.Command)
	isInterpreter := k.Adapter == "builtin:interpreter"
	pc.Settings.Sandbox = sandbox.Policy{
		Read: read, Code: code, Preload: k.SandboxPreload, Namespaces: k.SandboxNamespaces,
		Memory: pc.Settings.Limits.Memory, Processes: pc.Settings.Limits.Processes, OpenFiles: pc.Settings.Limits.OpenFiles,
		CPUSeconds: unbounded(k.SandboxCPUTime, config.Forever, 0).Seconds(),
		FileSize:   unbounded(k.SandboxFileSize, config.Unlimited, 0),
		FolderSize: unbounded(k.SandboxFolderSize, config.Unlimited, 0),
		Output:     unbounded(k.SandboxOutput, config.Unlimited, 0),
		Supervised: isInterpreter,
	}.String()
	return nil
}

// readablePaths returns the knob sandbox_read as absolute paths.
func readablePaths(p config.Pool) (all []string, err error) {
	for _, named := range p.Settings.SandboxRead {
		home := userfile.Home(os.Getenv)
		path, err := userfile.Expand(named, home)
		if below, ok := strings.CutPrefix(named, "~/"); ok { // Expand drops each "..".
			path = home + "/" + below
		}
		if err == nil && !filepath.IsAbs(path) {
			var folder string
			folder, err = filepath.Abs(folderOfKnob(p, "sandbox_read"))
			path = folder + string(filepath.Separator) + path
		}
		if err != nil {
			return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "sandbox_read: %s", named)
		}
		all = append(all, tidyPath(path))
	}
	return all, nil
}

// tidyPath is filepath.Clean, but keeps each "..". After a link it leads elsewhere than its text says, and with namespaces
// a sandbox has only the folders that its paths name.
func tidyPath(path string) string {
	const separator = string(filepath.Separator)
	volume := filepath.VolumeName(path)
	names := slices.DeleteFunc(strings.Split(path[len(volume):], separator), func(name string) bool { return name == "" || name == "." })
	return volume + separator + strings.Join(names, separator)
}

// confineCommand keeps the adapter's folder and the working folder off Python's path, and returns the adapter's
// folder. Otherwise a sitecustomize.py or a json.py there would run before the worker is confined.
func confineCommand(cmd *driver.Command) (code []string) {
	cmd.Args = slices.Concat([]string{"-P"}, cmd.Args, []string{sandboxFlag})
	for i, kv := range cmd.Env {
		if path, ok := strings.CutPrefix(kv, "PYTHONPATH="); ok {
			own, others, _ := strings.Cut(path, string(filepath.ListSeparator))
			trusted, adapters := splitPath(filepath.SplitList(others), own, cmd)
			cmd.Env[i] = "PYTHONPATH=" + strings.Join(trusted, string(filepath.ListSeparator))
			if own != "" {
				code = []string{own}
			}
			code = append(code, adapters...)
		}
	}
	return code
}

// splitPath sorts the further entries of PYTHONPATH. It leaves out those that name the folder own again.
func splitPath(entries []string, own string, cmd *driver.Command) (trusted, adapters []string) {
	for _, entry := range entries {
		folder := entry
		if !filepath.IsAbs(entry) {
			folder = filepath.Join(cmp.Or(cmd.Dir, own), entry)
		}
		switch {
		case files.Same(folder, own):
		case files.Same(folder, cmd.Dir), holdsAdapter(folder, cmd):
			adapters = append(adapters, folder)
		default:
			trusted = append(trusted, entry)
		}
	}
	return trusted, adapters
}

// holdsAdapter reports whether a folder has the adapter's file, or the top of its module.
func holdsAdapter(folder string, cmd *driver.Command) bool {
	if slices.ContainsFunc(cmd.Sources, func(source string) bool { return files.Same(folder, source) }) {
		return true
	}
	module, _, _ := strings.Cut(cmd.Adapter, ":")
	top, _, _ := strings.Cut(module, ".")
	if top == "" || top == "snakepit" || strings.HasSuffix(module, ".py") || strings.Contains(module, "/") {
		return false
	}
	_, err := os.Stat(filepath.Join(folder, top+".py"))
	return err == nil || isFolder(filepath.Join(folder, top))
}

// ownPaths returns the host's files and folders that no code in a sandbox may read. data is the data directory.
func ownPaths(c *config.Config, data string) (all []string) {
	paths := []string{data, c.File, c.SocketPath()}
	if !files.IsBucketURL(c.BackupDir) {
		paths = append(paths, c.BackupDirectory())
	}
	for knob, path := range map[string]string{"tls_dir": c.TLSDir, "http_tls_key": c.HTTPTLSKey, "cluster_secret_file": c.ClusterSecretFile} {
		if path != "" && !filepath.IsAbs(path) && c.Origin(knob).Kind == config.FromFile {
			path = filepath.Join(c.Folder(), path)
		}
		paths = append(paths, path)
	}
	for _, path := range paths {
		if abs, err := filepath.Abs(path); err == nil && path != "" {
			all = append(all, abs)
		}
	}
	return all
}
