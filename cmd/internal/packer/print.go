package packer

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/pack"
)

// Part is the adapter's folder, the Python, or a package.
type Part struct {
	Name string
	Size int64 // in bytes, unpacked
}

func (d *draft) parts() (all []Part) {
	sizes := map[string]int64{}
	for name, e := range d.entries {
		top, _, _ := strings.Cut(strings.TrimPrefix(name, d.python.Site+"/"), "/")
		if strings.HasPrefix(name, pack.AppFolder+"/") {
			top = "the adapter's folder"
		}
		sizes[strings.TrimSuffix(top, ".libs")] += e.Size
	}
	for name, size := range sizes {
		all = append(all, Part{name, size})
	}
	slices.SortFunc(all, func(a, b Part) int { return cmp.Or(cmp.Compare(b.Size, a.Size), cmp.Compare(a.Name, b.Name)) })
	return all
}

// Print describes a pack. It ends with the largest parts if there are any, and else with the packages.
func Print(w io.Writer, name string, f *pack.File, parts []Part) error {
	python := f.Python.Version
	if !f.Python.Included {
		python = "none: the machine must have " + f.Python.Series()
	}
	err := output.Table(w, [][]string{
		{"pack", fmt.Sprintf("%s, format %d, hash %.32s", name, f.Format, f.Hash)},
		{"size", bytesOf(f.Archive.Size) + ", unpacked " + bytesOf(f.Size)},
		{"adapter", f.Adapter},
		{"python", python},
		{"platform", f.Platform + ", " + f.CLibrary()},
		{"system libraries", strings.Join(f.Libraries, " ")},
	})
	if err != nil {
		return err
	}
	if _, err := io.WriteString(w, "\n"); err != nil {
		return err
	}
	if len(parts) > 0 {
		return output.Table(w, rowsOfParts(parts))
	}
	rows := [][]string{{"PACKAGE", "VERSION", "LICENCE"}}
	for _, p := range f.Packages {
		rows = append(rows, []string{p.Name, p.Version, cmp.Or(p.License, "-")})
	}
	return output.Table(w, rows)
}

func rowsOfParts(parts []Part) [][]string {
	const shown = 6
	rows := [][]string{{"LARGEST PARTS", "UNPACKED"}}
	for _, p := range parts[:min(len(parts), shown)] {
		rows = append(rows, []string{p.Name, bytesOf(p.Size)})
	}
	return rows
}

func bytesOf(n int64) string { return output.Bytes(uint64(max(n, 0))) }
