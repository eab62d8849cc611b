package config

import (
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/files"
)

// Folder returns the folder at which the file's relative paths begin, or "" if there is no file.
func (c *Config) Folder() string {
	if c.File == "" {
		return ""
	}
	return filepath.Dir(c.File)
}

// DataDirectory returns the knob data_dir, or "" if it isn't set. A relative path that comes from the file is
// joined to [Config.Folder].
func (c *Config) DataDirectory() string { return c.whole("data_dir", c.DataDir) }

// SocketPath returns the knob socket. It treats a relative path as [Config.DataDirectory] does.
func (c *Config) SocketPath() string { return c.whole("socket", c.Socket) }

// BackupDirectory returns the knob backup_dir. It treats a relative path as [Config.DataDirectory] does.
func (c *Config) BackupDirectory() string {
	if files.IsBucketURL(c.BackupDir) {
		return c.BackupDir
	}
	return c.whole("backup_dir", c.BackupDir)
}

func (c *Config) whole(knob, path string) string {
	if c.Origin(knob).Kind == FromFile && path != "" && !filepath.IsAbs(path) {
		return filepath.Join(c.Folder(), path)
	}
	return path
}
