package packer

import (
	"context"
	"encoding/csv"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/venv"
)

// ofThisMachine matches what venv, the builder and the installers have added to an environment's packages. It
// differs between equal builds, and direct_url.json can have a password.
var ofThisMachine = regexp.MustCompile(`^(lib64|include|[^/]*\.[^/]*)$` +
	`|^bin/((python|pip)[\d.t]*|𝜋thon|[aA]ctivate(\.\w+)?)$` +
	`|/site-packages/pip(-[^/]+\.dist-info)?$` +
	`|\.dist-info/(direct_url\.json|INSTALLER|REQUESTED|uv_\w+\.json)$`)

// addEnvironment builds and locks the environment as `setup` does, and adds its packages.
func (d *draft) addEnvironment(ctx context.Context) error {
	if !d.source.spec.NamesPackages() {
		d.warnf("the pack has only the SDK, since %s has no requirements.txt or pyproject.toml, and the adapter no script block; "+
			"for a project around it, add --set project=FOLDER", d.source.folder)
	}
	spec := d.source.spec
	spec.Setup = true
	env, err := spec.Ensure(envbuilder.ForPack(ctx), output.LogWriter{W: d.Progress})
	if err != nil {
		return err
	}
	if env.Warning != "" {
		d.warnf("%s", env.Warning)
	}
	if env.Lock != "" {
		d.sayf("the versions are those of %s", env.Lock)
	}
	if d.python, err = describe(ctx, venv.Interpreter(env.Dir)); err != nil {
		return err
	}
	if err := d.addTree("", env.Dir, ofThisMachine.MatchString); err != nil {
		return err
	}
	if err := d.detachAll(d.entries.Names(), env.Dir); err != nil {
		return err
	}
	return d.addOwnMetadata(ctx, env.Dir)
}

func (d *draft) detachAll(names []string, dir string) error {
	for _, name := range names {
		if err := d.detach(name, dir); err != nil {
			return err
		}
	}
	return nil
}

// detach rewrites a file of the environment in dir if it refers to this machine.
func (d *draft) detach(name, dir string) (err error) {
	folder, base := path.Dir(name), path.Base(name)
	switch isMetadata := path.Dir(folder) == d.python.Site && path.Ext(folder) == ".dist-info"; {
	case folder == "bin":
		_, err = d.rewrite(name, func(text string) (string, error) { return movableScript(text, dir), nil })
	case folder == d.python.Site && path.Ext(base) == ".pth":
		_, err = d.rewrite(name, d.movablePaths)
	case folder == d.python.Site && strings.HasPrefix(base, "__editable__"):
		err = errEditable(base)
	case isMetadata && base == "RECORD":
		_, err = d.rewrite(name, d.packedRecord)
	case isMetadata && base == "METADATA":
		_, err = d.rewrite(name, func(text string) (string, error) { return withoutCredentials(text), nil })
	}
	return err
}

// movableScript lets a package's command find Python on PATH, where a worker has its environment first.
// Installers write the interpreter's path into the first line, or into the second of three for a shell.
func movableScript(text, dir string) string {
	end := "\n"
	if strings.HasPrefix(text, "#!/bin/sh\n'''exec'") {
		end = "\n' '''\n"
	}
	start, rest, _ := strings.Cut(text, end)
	if !strings.HasPrefix(start, "#!") || !strings.Contains(start, filepath.Base(dir)) {
		return text
	}
	return "#!/usr/bin/env python\n" + rest
}

// movablePaths makes the folders in a .pth file relative. They must be in the adapter's folder.
func (d *draft) movablePaths(text string) (string, error) {
	resolved, _ := filepath.EvalSymlinks(d.source.folder) // the scan reports an error
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !filepath.IsAbs(line) {
			continue
		}
		inside, _ := filepath.Rel(d.source.folder, line) // both are absolute
		if !filepath.IsLocal(inside) {
			inside, _ = filepath.Rel(resolved, line)
		}
		if !filepath.IsLocal(inside) {
			return "", errEditable(line)
		}
		lines[i], _ = filepath.Rel(d.python.Site, path.Join(pack.AppFolder, inside)) // both are relative
	}
	return strings.Join(lines, "\n"), nil
}

func errEditable(what string) error {
	return pack.Refusef("for a source or a workspace's member of uv, pack with UV_NO_EDITABLE=1; otherwise install that package without -e",
		"an editable package can't be packed, since it refers to a path on this machine: %s", what)
}

// packedRecord lists those of a package's files that the pack has. It leaves out their hashes, since some files are rewritten.
func (d *draft) packedRecord(text string) (string, error) {
	reader := csv.NewReader(strings.NewReader(text))
	reader.FieldsPerRecord, reader.LazyQuotes = -1, true
	rows, err := reader.ReadAll()
	if err != nil {
		return "", err
	}
	var kept [][]string
	for _, row := range rows {
		if _, isPacked := d.entries[path.Join(d.python.Site, row[0])]; isPacked {
			kept = append(kept, []string{row[0], "", ""})
		}
	}
	slices.SortFunc(kept, slices.Compare)
	var out strings.Builder
	err = csv.NewWriter(&out).WriteAll(kept)
	return out.String(), err
}
