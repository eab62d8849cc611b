package assembly

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// maxLinkSearch is how many files and folders below a path are looked at for links.
const maxLinkSearch = 100_000

// checkReadLinks searches each path that a sandbox may read for links, and again when the path is replaced.
// It returns when ctx ends.
func checkReadLinks(ctx context.Context, applied *appliedConfig, logger hclog.Logger) {
	var known map[string]sandbox.View // by pool
	for goesOn := true; goesOn; goesOn = sleep.For(ctx, sandbox.LookEvery) {
		before := known
		known = map[string]sandbox.View{}
		for _, p := range applied.Load().pools {
			if p.Settings.Sandbox != "" {
				known[p.Name] = before[p.Name].Look(p.Settings.Sandbox)
				warnOfLinks(ctx, logger, p.Name, before[p.Name].Targets(), known[p.Name].Targets())
			}
		}
	}
}

// warnOfLinks logs a link below a new target that leads out of all readable paths. Libraries that scan the folder
// skip such a link, most of them without an error.
func warnOfLinks(ctx context.Context, logger hclog.Logger, pool string, before, now sandbox.Targets) {
	for path := range now {
		if before[path] == now[path] {
			continue
		}
		if link, target := linkOutOf(ctx, path, rootsOf(now)); link != "" {
			logger.Warn("a link leads out of sandbox_read, so scans of its folder may miss data: add its target to that knob",
				"pool", pool, "link", link, "target", target)
		}
	}
}

// rootsOf returns the paths without their links.
func rootsOf(targets sandbox.Targets) (roots []string) {
	for path := range targets {
		if root, err := filepath.EvalSymlinks(path); err == nil {
			roots = append(roots, root)
		}
	}
	return roots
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
		path := tidyPath(folder + "/" + name)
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
