package embed

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	readPathsEvery = time.Second
	// maxLinkSearch is how many files and folders below a path are looked at for links.
	maxLinkSearch = 100_000
)

// readPath is a path in the knob sandbox_read of a pool.
type readPath struct{ pool, path string }

// followReadPaths reloads a pool when another file or folder has taken the place of a path that its sandbox may read.
// A sandbox is bound to what the path was at its start. It returns when ctx ends.
func (h *Host) followReadPaths(ctx context.Context) {
	var known map[readPath]os.FileInfo
	for goesOn := true; goesOn; goesOn = sleep.For(ctx, readPathsEvery) {
		before := known
		known = h.statReadPaths(before)
		replaced := map[string]string{}
		for p, now := range known {
			if before[p] != nil && os.SameFile(before[p], now) {
				continue
			}
			if before[p] != nil {
				replaced[p.pool] = p.path
			}
			h.warnOfLinks(ctx, p, known)
		}
		for pool, path := range replaced {
			h.logger.Info("a path of sandbox_read was replaced, so the pool gets new workers", "pool", pool, "path", path)
			_ = h.Reload(ctx, pool, nil) // The engine logs a failed reload.
		}
	}
}

// statReadPaths returns what each path leads to. A path that is missing for the moment keeps its entry of before.
func (h *Host) statReadPaths(before map[readPath]os.FileInfo) map[readPath]os.FileInfo {
	found := map[readPath]os.FileInfo{}
	for _, p := range h.applied.Load().pools {
		if p.Settings.Sandbox == "" {
			continue
		}
		policy, _ := sandbox.Parse(p.Settings.Sandbox) // Workers refuse a policy that can't be read.
		for _, path := range policy.Read {
			key := readPath{p.Name, path}
			if info, err := os.Stat(path); err == nil {
				found[key] = info
			} else if before[key] != nil {
				found[key] = before[key]
			}
		}
	}
	return found
}

// warnOfLinks logs a link below a readable path that leads out of all of them. Libraries that scan the folder skip
// such a link, most of them without an error.
func (h *Host) warnOfLinks(ctx context.Context, of readPath, all map[readPath]os.FileInfo) {
	var roots []string
	for p := range all {
		if root, err := filepath.EvalSymlinks(p.path); err == nil && p.pool == of.pool {
			roots = append(roots, root)
		}
	}
	if link, target := linkOutOf(ctx, of.path, roots); link != "" {
		h.logger.Warn("a link leads out of sandbox_read, so scans of its folder may miss data: add its target to that knob",
			"pool", of.pool, "link", link, "target", target)
	}
}

// linkOutOf returns the first link below folder whose target is below none of roots.
func linkOutOf(ctx context.Context, folder string, roots []string) (link, target string) {
	left := maxLinkSearch
	_ = fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error { // It returns no error.
		left--
		if left < 0 || ctx.Err() != nil {
			return fs.SkipAll
		}
		if err != nil || entry.Type()&fs.ModeSymlink == 0 {
			return nil //nolint:nilerr // the sandbox can't read that folder either
		}
		path := filepath.Join(folder, name)
		resolved, err := filepath.EvalSymlinks(path)
		holds := func(root string) bool {
			below, err := filepath.Rel(root, resolved)
			return err == nil && filepath.IsLocal(below)
		}
		if err != nil || slices.ContainsFunc(roots, holds) {
			return nil //nolint:nilerr // a dangling link hides nothing
		}
		link, target = path, resolved
		return fs.SkipAll
	})
	return link, target
}
