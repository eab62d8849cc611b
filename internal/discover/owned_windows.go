package discover

import "io/fs"

// IsOwn reports whether a file belongs to this user. On Windows it trusts the folder's access list.
func IsOwn(fs.FileInfo) bool { return true }
