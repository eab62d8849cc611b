package config

import "path/filepath"

// Folder is where the file's relative paths begin; empty: there's no file.
func (c *Config) Folder() string {
	if c.File == "" {
		return ""
	}
	return filepath.Dir(c.File)
}

// DataDirectory is the knob data_dir, made whole where it's from the file; empty:
// nobody has set it.
func (c *Config) DataDirectory() string { return c.whole("data_dir", c.DataDir) }

// SocketPath is the knob socket, in the same way.
func (c *Config) SocketPath() string { return c.whole("socket", c.Socket) }

// BackupDirectory is the knob backup_dir, in the same way.
func (c *Config) BackupDirectory() string { return c.whole("backup_dir", c.BackupDir) }

func (c *Config) whole(knob, path string) string {
	if c.Origin(knob).Kind == FromFile && path != "" && !filepath.IsAbs(path) {
		return filepath.Join(c.Folder(), path)
	}
	return path
}
