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
		"app/Makefile":              "PIP_INDEX_URL=https://me:GONE@example.com\nAPI=https://me:kept@example.com\n",
		"app/weather.yaml":          "uv_api: https://me:kept@example.com\n",
		"app/run.py":                "run('pip install git+https://me:kept@example.com/x')\n",
		"app/settings.toml":         "search_index = 'https://me:kept@example.com'\n",
	} {
		for _, text := range []string{text, strings.ReplaceAll(text, "\n", "\r")} {
			if got, want := withoutIndexPasswords(name, text), strings.NewReplacer("it's:", "", "me:GONE@", "").Replace(text); got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	}
}

func TestOnlyABlockThatBeginsAndDoesNotEndIsOpen(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]bool{
		"# /// script\n# dependencies = []\n# ///\n": false, "print('# /// script')\n": false, "# /// script \n# ///": false,
		"\ufeff# /// script\n# dependencies = []\n": true, "# ///\n# /// script\n#///\n": true,
	} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			if got := hasOpenBlock([]byte(strings.ReplaceAll(script, "\n", end))); got != want {
				t.Errorf("%q with %q: %t", script, end, got)
			}
		}
	}
}

func TestAdaptersOwnFileIsFoundForAFileAndForAModule(t *testing.T) {
	t.Parallel()
	for adapter, name := range map[string]string{"a/b.py:C": "app/a/b.py", "shop.tools:C": "app/src/shop/tools.py", "shop": "app/shop/__init__.py"} {
		s := source{adapter: adapter}
		if !s.isAdapter(name) || s.isAdapter("lib/"+name) || s.isAdapter("app/myshop/tools.py") {
			t.Errorf("%s isn't %s alone", adapter, name)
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
