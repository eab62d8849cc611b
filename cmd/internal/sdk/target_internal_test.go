package sdk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/venv"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func write(t *testing.T, path string, mode os.FileMode) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"), mode); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestNamesAreFoundAsTheyAreMeant(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("VIRTUAL_ENV", "")
	t.Setenv("PATH", filepath.Join(dir, "bin"))
	write(t, filepath.Join(dir, "bin", "python3.12"), 0o700)
	write(t, filepath.Join(dir, "bin", "env"), 0o700)
	python := write(t, venv.Interpreter(filepath.Join(dir, "made")), 0o700)
	write(t, filepath.Join(dir, "project", "main.py"), 0o600)
	if err := os.Mkdir(filepath.Join(dir, "empty"), 0o700); err != nil {
		t.Fatal(err)
	}
	made := func(name string) target {
		return target{python: venv.Interpreter(filepath.Join(dir, name)), dir: filepath.Join(dir, name)}
	}
	for name, want := range map[string]target{
		"":                 made(".venv"),
		"made":             {python: python},
		"made/bin/python":  {python: python},
		"new":              made("new"),
		"env":              made("env"), // not the program on PATH
		"empty":            made("empty"),
		"python3.12":       {python: filepath.Join(dir, "bin", "python3.12")},
		"python3.13":       {},
		"./bin/python3.13": {},
		"project":          {},
		"project/main.py":  {},
	} {
		got, err := locate(name)
		if got != want || (err == nil) != (want != target{}) {
			t.Errorf("%q is %+v, %v; want %+v", name, got, err, want)
		}
		if err != nil && errdefs.ReasonOf(err) != errdefs.InvalidConfig {
			t.Errorf("%q: %v, want invalid_config", name, err)
		}
	}
	t.Setenv("VIRTUAL_ENV", filepath.Join(dir, "made"))
	if got, err := locate(""); err != nil || got.python != python {
		t.Errorf("in an active environment it's %+v, %v", got, err)
	}
}
