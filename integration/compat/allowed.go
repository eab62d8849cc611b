package main

import (
	_ "embed"
	"slices"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

const allowedFile = "integration/compat/allowed.txt"

//go:embed allowed.txt
var allowed string

// without drops the faults that are allowed for a release, and adds one for each of the release's
// exceptions that allows nothing.
func without(faults []fault, r release.Release, exceptions []release.Exception) []fault {
	left := slices.Clone(faults)
	for _, e := range exceptions {
		named := func(f fault) bool { return f.name == e.What }
		switch {
		case !e.AppliesTo(r):
		case slices.ContainsFunc(faults, named):
			left = slices.DeleteFunc(left, named)
		default:
			left = append(left, fault{e.What, "is allowed to differ and doesn't: remove " + e.Where})
		}
	}
	return left
}
