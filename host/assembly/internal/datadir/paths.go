package datadir

import "path/filepath"

// Data is the path of the data directory; empty: the host is private.
func (d *Dirs) Data() string { return d.data }

// Run is the path of the run folder.
func (d *Dirs) Run() string { return d.run }

// Instance is the name with which the tokens of the host's workers begin.
func (d *Dirs) Instance() string { return d.instance }

// RunBases returns the folders in which other hosts of this user have their run folders.
func (d *Dirs) RunBases() []string { return uniq(append(sharedRunBases(), filepath.Dir(d.run))...) }

// LogDir is the folder of a data directory with the workers' logs: WORKER.log, and
// WORKER.log.1 for the one before.
func LogDir(dataDir string) string { return filepath.Join(dataDir, logFolder) }

// Logs is the folder of the workers' logs; empty: the host is private.
func (d *Dirs) Logs() string {
	if d.data == "" {
		return ""
	}
	return filepath.Join(d.data, logFolder)
}

// Ledger is the path of the ledger of processes. A private host's is in the run folder,
// which is in memory.
func (d *Dirs) Ledger() string {
	if d.data == "" {
		return filepath.Join(d.run, ledgerFile)
	}
	return filepath.Join(d.data, ledgerFile)
}

// Registry is the folder of the registry. Only a host with a data directory has one.
func (d *Dirs) Registry() string { return filepath.Join(d.data, registryFolder) }

// Socket is the path of the API's socket in the run folder.
func (d *Dirs) Socket() string { return filepath.Join(d.run, socketFile) }

// InData is the path of a name in the data directory; empty: the host has none.
func (d *Dirs) InData(name string) string {
	if d.data == "" {
		return ""
	}
	return filepath.Join(d.data, name)
}
