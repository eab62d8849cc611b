// Package backupfile defines how a backup file begins: Magic, a Header as a line of JSON, and the records of a
// snapshot. Package cluster writes and restores such files. A store of jobs may come before all that, as
// [FormatWithJobs] says.
package backupfile

const (
	// Magic begins every backup.
	Magic = "snakepit registry backup\n"
	// Format is the version of a file that ends with the records.
	Format = 1
	// FormatWithMemory is Format, followed by the archive of a checkpoint.Archiver.
	FormatWithMemory = 2
)

// Header is the line that says what a backup has.
type Header struct {
	Format     int    `json:"format"`
	Cluster    string `json:"cluster"`
	Node       string `json:"node"`       // the node that wrote the backup
	Generation uint64 `json:"generation"` // of epochs
	Index      uint64 `json:"index"`      // of the last entry in the backup
	Rules      uint32 `json:"rules"`      // the version of the rules that is needed to read the backup
	Sessions   int    `json:"sessions"`
	Size       int64  `json:"size"`   // of the records, in bytes
	SHA256     string `json:"sha256"` // of the records
}
