package packer

import (
	"strings"
	"testing"
)

func TestOnlyPasswordsForInstallersAreRemoved(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"app/requirements/base.txt": "https://me:GONE@example.com/a.whl\n",
		"app/pyproject.toml":        "[[tool.uv.index]]\nurl = \"https://me:GONE@example.com/simple\"\n",
		"app/deps.txt":              "-i https://me:GONE@example.com\r\nshop @ git+https://me:GONE@example.com/shop@v1\r\n",
		"app/Dockerfile":            "ENV PIP_INDEX_URL=https://me:GONE@example.com\n",
		"app/tools.py":              "# /// script\n# [[tool.uv.index]]\n# url = 'https://me:GONE@example.com'\n# ///\nAPI = 'https://me:kept@example.com'\n",
		"app/prod.yaml":             "packages: ['x @ https://me:GONE@example.com/x.zip']\n",
		"app/constraints.txt":       "-i https://it's:me:GONE@example.com/simple\n",
		"app/weather.yaml":          "uv_api: https://me:kept@example.com\n",
		"app/run.py":                "run('pip install git+https://me:kept@example.com/x')\n",
		"app/settings.toml":         "search_index = 'https://me:kept@example.com'\n",
	} {
		if got, want := withoutIndexPasswords(name, text), strings.NewReplacer("it's:", "", "me:GONE@", "").Replace(text); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestCommandsOfPackagesFindPythonOnPath(t *testing.T) {
	t.Parallel()
	const moved = "#!/usr/bin/env python\nmain()\n"
	for text, want := range map[string]string{
		"#!/a/env-1/bin/python\nmain()\n":                                              moved,
		"#!/bin/sh\n'''exec' \"/a b/env-1/bin/python\" \"$0\" \"$@\"\n' '''\nmain()\n": moved,
		"#!/bin/sh\necho\n": "#!/bin/sh\necho\n",
	} {
		if got := movableScript(text, "/a/env-1"); got != want {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
}

func TestImportPathsMoveWithTheAdaptersFolder(t *testing.T) {
	t.Parallel()
	d := draft{source: source{folder: "/shop"}, python: interpreter{Site: "lib/python3.13/site-packages"}}
	if got, err := d.movablePaths("/shop\n/shop/src\nimport a\n"); err != nil || got != "../../../app\n../../../app/src\nimport a\n" {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := d.movablePaths("/shopping\n"); err == nil || !strings.Contains(err.Error(), "editable") {
		t.Errorf("a folder outside: %v", err)
	}
}
