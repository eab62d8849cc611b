// Package docs (not for users) holds the manual, so that an installed program can print it.
package docs

import "embed"

// Pages has the written pages at its root, and generated ones in the folder reference.
//
//go:embed *.md reference/*.md
var Pages embed.FS
