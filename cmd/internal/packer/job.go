// Package packer is the work of `snakepit pack`: it has the adapter's environment built, and chooses the files
// of the adapter, of that environment and of its Python. Package pack writes them.
package packer

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Job says what is to be packed.
type Job struct {
	Config   assembly.Config // of a host with one pool
	Out      string
	NoPython bool
	Progress io.Writer
	Warnings io.Writer
}

// draft is a pack whose files are being chosen.
type draft struct {
	Job

	source  source
	python  interpreter
	entries pack.Entries
	needs   needs
	scratch string // the folder of bytecode and of rewritten files
	written int    // the number of files in scratch
}

// Run writes the pack, and returns its parts with the largest first. After an error, Out is as it was.
func (j Job) Run(ctx context.Context) ([]Part, error) {
	if runtime.GOOS != "linux" {
		return nil, pack.Refusef("pack in a Linux container, or ship the adapter's files in assembly.Config.FS", "packs are made on Linux, and for Linux")
	}
	d := &draft{Job: j, entries: pack.Entries{}}
	err := d.run(ctx)
	if err != nil && errdefs.ReasonOf(err) == "" {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "%s wasn't written", j.Out)
	}
	return d.parts(), err
}

func (d *draft) run(ctx context.Context) (err error) {
	if d.source, err = findSource(d.Config); err != nil {
		return err
	}
	if d.scratch, err = os.MkdirTemp("", "snakepit-pack-"); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(d.scratch) }() // a temporary folder
	// The Python is refused before a long build, and the adapter's folder is read once it has the lock.
	for _, step := range []func(context.Context) error{d.addPython, d.addEnvironment, d.addAdapter, d.addBytecode} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	m, err := d.manifest()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(d.Out), 0o750); err != nil {
		return err
	}
	show, end := d.progress("MiB compressed", d.entries.Size()>>20)
	defer end()
	return pack.Write(ctx, d.Out, m, d.entries, func(done int64) { show(done >> 20) })
}

func (d *draft) manifest() (pack.Manifest, error) {
	libraries, err := d.librariesOfSystem()
	return pack.Manifest{
		Adapter: d.source.adapter, Platform: pack.ThisPlatform,
		Loader: d.needs.python.loader, Glibc: pack.NewestGlibc(d.needs.versions), Libraries: output.Filled(libraries),
		Python:   pack.Python{Version: d.python.Version, ABI: d.python.ABI, Included: !d.NoPython},
		Packages: append(d.python.Packages, d.packagesOfPython()...),
	}, err
}

// addTree adds what is in a folder under the name as. skips gets each path relative to the folder.
func (d *draft) addTree(as, folder string, skips func(name string) bool) error {
	return fs.WalkDir(os.DirFS(folder), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if e.Name() == "__pycache__" || skips(name) {
			return pack.Skip(e)
		}
		source := filepath.Join(folder, name)
		if err := d.entries.Add(filepath.Join(as, name), source); err != nil {
			return err
		}
		if isLinkToFolder := d.entries[filepath.Join(as, name)].Mode.IsDir() && !e.IsDir(); isLinkToFolder {
			return d.addTree(filepath.Join(as, name), source, func(string) bool { return false })
		}
		return nil
	})
}

// rewrite gives a file of the pack the content that change makes of its source, and reports whether that differs.
// Files too large to be a list or a script stay as they are.
func (d *draft) rewrite(name string, change func(text string) (string, error)) (bool, error) {
	const largest = 16 << 20
	e := d.entries[name]
	if e.Mode.IsDir() || e.Size > largest {
		return false, nil
	}
	was, err := os.ReadFile(e.Source)
	if err != nil {
		return false, err
	}
	text, err := change(string(was))
	if err != nil || text == string(was) {
		return false, err
	}
	file := d.scratchFile()
	if err := os.WriteFile(file, []byte(text), e.Mode); err != nil {
		return false, err
	}
	return true, d.entries.Add(name, file)
}

func (d *draft) scratchFile() string {
	d.written++
	return filepath.Join(d.scratch, strconv.Itoa(d.written))
}

// progress shows a step as a bar on a terminal. Anywhere else the step gets one line, at its end.
func (d *draft) progress(what string, total int64) (show func(done int64), end func()) {
	bar, isLive := output.NewProgressBar(d.Progress), output.IsTerminal(d.Progress)
	newest := snakepit.Progress{Total: float64(total), Message: what}
	show = func(done int64) {
		newest.Done = float64(done)
		if isLive {
			bar.Show(newest)
		}
	}
	return show, func() {
		bar.Show(newest)
		bar.End()
	}
}

func (d *draft) sayf(format string, args ...any) {
	_, _ = fmt.Fprintln(d.Progress, output.Cell(fmt.Sprintf(format, args...))) // progress may be lost
}

func (d *draft) warnf(format string, args ...any) {
	_, _ = fmt.Fprintln(d.Warnings, "warning: "+output.Cell(fmt.Sprintf(format, args...))) // a failed write can't be reported
}
