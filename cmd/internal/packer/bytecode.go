package packer

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"strings"
)

//go:embed bytecode.py
var bytecodeProgram string

// addBytecode compiles each module anew. The bytecode on this machine has its paths and times.
func (d *draft) addBytecode(ctx context.Context) error {
	var list bytes.Buffer
	compiled, ofAdapter := map[string]string{}, map[string]string{}
	for _, name := range d.entries.Names() {
		if module, ok := strings.CutSuffix(path.Base(name), ".py"); ok && !d.entries[name].Mode.IsDir() {
			file := d.scratchFile()
			compiled[path.Join(path.Dir(name), "__pycache__", module+"."+d.python.Tag+".pyc")] = file
			fmt.Fprintf(&list, "%s\x00%s\x00%s\x00", name, d.entries[name].Source, file)
			if d.source.isAdapter(name) {
				ofAdapter[name] = file
			}
		}
	}
	show, end := d.progress("modules compiled", int64(len(compiled)))
	var said strings.Builder
	cmd := exec.CommandContext(ctx, d.python.Executable, "-IS", "-Xutf8", "-Wignore", "-c", bytecodeProgram) //nolint:gosec // the user names it
	cmd.Stdin, cmd.Stdout, cmd.Stderr = &list, &counter{show: show}, &said
	err := cmd.Run()
	end()
	if err != nil {
		return fmt.Errorf("compile the modules: %w: %s", err, &said)
	}
	for name, file := range ofAdapter {
		whyInvalid, _ := os.ReadFile(file + ".error") // a valid module has none
		d.warnOfAdapter(name, string(whyInvalid))
	}
	for name, file := range compiled {
		if err := d.entries.Add(name, file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// counter shows how many bytes it was given.
type counter struct {
	bytes int64
	show  func(int64)
}

func (c *counter) Write(p []byte) (int, error) {
	c.bytes += int64(len(p))
	c.show(c.bytes)
	return len(p), nil
}
