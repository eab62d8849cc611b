//go:build unix

package packing_test

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/bundle/packing"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// folder makes a folder with tools.py, and with files that are written NAME, NAME=CONTENT or NAME->TARGET.
func folder(t *testing.T, files ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "app")
	for _, file := range append(files, "tools.py") {
		name, content, _ := strings.Cut(file, "=")
		name, target, isLink := strings.Cut(name, "->")
		path := filepath.Join(dir, name)
		check(t, os.MkdirAll(filepath.Dir(path), 0o700))
		if isLink {
			check(t, os.Symlink(target, path))
		} else {
			check(t, os.WriteFile(path, []byte(content), 0o600))
		}
	}
	return dir
}

// deliver packs a folder, and returns where it's unpacked.
func deliver(t *testing.T, source string) fs.FS {
	t.Helper()
	f, err := packing.Scan(source)
	check(t, err)
	var archive bytes.Buffer
	check(t, f.Pack(&archive))
	dir := t.TempDir()
	check(t, bundle.Unpack(&archive, dir))
	return os.DirFS(dir)
}

func TestBundleLeavesOutWhatNodesDoNotNeed(t *testing.T) {
	t.Parallel()
	taken := []string{"uv.lock", "snakepit.ml.lock", "model.pkl", ".env.public", "pkg/build/x", "keep.log", "data/README", "pkg/out", "notes", "b1", "é x", "pkg/creds.json", "ok.json", "m/a/model", "w/x"}
	left := []string{
		".git/HEAD", "pkg/__pycache__/x.pyc", ".env", "env3/pyvenv.cfg", "state/ledger.db", "state/registry/x", "tls/ca-key.pem",
		"build/x", "pkg/a.log", "other.pkl", "data/big/x", "out/x", "pkg/notes", "tests/x", "a/b/c/z", "bx", "creds.json", "etc/secret", "etc/k", "m/a/other",
	}
	got := deliver(t, folder(t, slices.Concat(taken, left, []string{
		".gitignore=\ufeff/build\r\n# notes\r\n*.log \r\n!keep.log\r\n*.lock\n*.pkl\ndata/**\n!data/README\nout/\na/**/z\nb[!0-9]",
		"pkg/.gitignore=/notes", ".snakepitignore=tests/\n!model.pkl\n!.env.public\n!w", ".venv->../elsewhere",
		".dockerignore=./*.json\r\n!ok.json\nm\n!m/*/model\nw", "snakepit.yaml=cluster_secret_file: ./etc/secret\nHTTP:\n  tls-key: ${NO_SUCH:-etc/k}",
	})...))
	for _, name := range slices.Concat(taken, left) {
		if _, err := fs.Stat(got, name); (err == nil) != slices.Contains(taken, name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestBundleKeepsExecutableBitsAndTheContentOfLinks(t *testing.T) {
	t.Parallel()
	dir := folder(t, "..1/prod.yaml=adapter: exec:./run", "..1/run", "..data->..1", "run->..data/run", "prod.yaml->..data/prod.yaml", "snakepit.yaml=other")
	check(t, os.Chmod(filepath.Join(dir, "run"), 0o700|fs.ModeSetuid))
	got := deliver(t, filepath.Join(dir, "prod.yaml"))
	st, err := fs.Lstat(got, "run")
	check(t, err)
	config, err := fs.ReadFile(got, bundle.ConfigFile)
	if st.Mode()&^0o077 != 0o700 || string(config) != "adapter: exec:./run" {
		t.Errorf("mode %v, configuration %q, %v", st.Mode(), config, err)
	}
}

func TestHashDependsOnTheContentAlone(t *testing.T) {
	t.Parallel()
	hash := func(files ...string) string {
		f, err := packing.Scan(folder(t, files...))
		check(t, err)
		hash, err := f.Hash()
		check(t, err)
		return hash
	}
	if first := hash("a=1", "b=2"); first != hash("b=2", "a=1", ".git/HEAD") || first == hash("a=1", "b=3") || !bundle.IsHash(first) {
		t.Errorf("the hash %s doesn't follow the content", first)
	}
}

func TestFolderThatCannotBeABundleIsRefused(t *testing.T) {
	t.Parallel()
	large := folder(t, "weights")
	check(t, os.Truncate(filepath.Join(large, "weights"), bundle.MaxSize+1))
	for source, want := range map[string]string{
		folder(t, "../secret", "link->../secret"):                                            "leaves the folder",
		folder(t, "../app2/x", "pkg/link->../../app2"):                                       "leaves the folder",
		folder(t, "../x", "snakepit.yaml->../x"):                                             "leaves the folder",
		folder(t, "link->absent"):                                                            "leads nowhere",
		folder(t, "a/to->../b", "b/to->../a"):                                                "a folder that contains it",
		folder(t, `.dockerignore=logs\old`):                                                  "no valid pattern",
		folder(t, "../.git/HEAD", "../.gitignore=app/*"):                                     `leaves "tools.py" out`,
		folder(t, "second.py"):                                                               "has no snakepit.yaml",
		folder(t, "a.txt") + "/a.txt":                                                        "neither a folder",
		folder(t, "snakepit.yaml") + "/tools.py":                                             "whose settings a deploy of one file would drop",
		folder(t, "b.py", ".snakepitignore=b.py") + "/b.py":                                  `leaves "b.py" out`,
		folder(t, "pyproject.toml=[project]", "sub/a.py", "sub/snakepit.yaml") + "/sub/a.py": "whose settings",
		folder(t) + "/absent":                                                                "no such file",
		large:                                                                                `"weights", the bundle is larger than 256 MiB`,
	} {
		if _, err := packing.Scan(source); errdefs.ReasonOf(err) == "" || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestFolderWithoutAConfigurationGetsItsPackages(t *testing.T) {
	t.Parallel()
	for files, want := range map[string]string{
		"requirements.txt pyproject.toml=[tool.ruff]": "requirements: requirements.txt\n",
		"pylock.toml pyproject.toml=[project]":        "requirements: pylock.toml\nproject: .\n",
		"docs/requirements.txt":                       "",
	} {
		got, err := fs.ReadFile(deliver(t, folder(t, strings.Fields(files)...)), bundle.ConfigFile)
		check(t, err)
		if string(got) != "adapter: \"tools.py\"\n"+want {
			t.Errorf("with %s: %s", files, got)
		}
	}
}

func TestLinkBringsInNothingThatIsLeftOut(t *testing.T) {
	t.Parallel()
	for _, files := range [][]string{{".env", "a->.env"}, {".ssh/id", "a->.ssh/id"}, {".gitignore=/etc/x", "etc/x", "a->etc"}} {
		if _, err := packing.Scan(folder(t, files...)); err == nil || !strings.Contains(err.Error(), "left out") {
			t.Errorf("%q: %v", files, err)
		}
	}
}

func TestIgnoresAboveTheFolderCountInItsRepository(t *testing.T) {
	t.Parallel()
	for marker, want := range map[string]string{"../.git/HEAD": "a b", "../other": ""} {
		f, err := packing.Scan(folder(t, marker, "../.gitignore=a\n/app/b\n/c\napp/", "a", "b", "c"))
		check(t, err)
		if got := strings.Join(f.LeftOut, " "); got != want {
			t.Errorf("with %s it leaves out %q", marker, got)
		}
	}
}

func TestPrivateKeyIsLeftOutUnderAnyName(t *testing.T) {
	t.Parallel()
	key := string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: make([]byte, 99)}))
	f, err := packing.Scan(folder(t, "id.x="+key, "key.PEM=subject\n"+key, "exported=Bag Attributes\r\n"+key,
		"chain.crt="+strings.Repeat("certificate\n", 20_000)+key, "wanted="+key, "ca.pem", ".snakepitignore=!wanted",
		"account.json="+strconv.Quote(key), "pkg/a.py=KEY = '''\n"+key, "run=#!/bin/sh\n"+key, "values.yaml=key: |\n  "+key,
		"pkg/parse.py=if line == '-----BEGIN PRIVATE KEY-----':"))
	check(t, err)
	if got := strings.Join(f.LeftOut, " "); got != "chain.crt exported id.x key.PEM" {
		t.Errorf("left out: %s", got)
	}
	if got := strings.Join(f.WithKeys, " "); got != "account.json pkg/a.py run values.yaml" {
		t.Errorf("with keys: %s", got)
	}
}

func TestSecretsStayOutWhateverTheEncoding(t *testing.T) {
	t.Parallel()
	unmarked := func(text string) string { return strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	for _, name := range []string{".snakepitignore", ".gitignore", ".dockerignore"} {
		_, err := packing.Scan(folder(t, name+"="+unmarked("credentials.json\n"), "credentials.json"))
		if err == nil || !strings.Contains(err.Error(), name+": line 1") {
			t.Errorf("%s: %v", name, err)
		}
	}
	repository := folder(t, ".git/HEAD", ".gitignore="+unmarked("credentials.json\n"), "app/credentials.json")
	if _, err := packing.Scan(filepath.Join(repository, "app")); err == nil {
		t.Error("a .gitignore above the folder was skipped")
	}
	f, err := packing.Scan(folder(t, "id.pem="+unmarked("-----BEGIN PRIVATE KEY-----\n"+strings.Repeat("A", 64))))
	check(t, err)
	if got := strings.Join(f.LeftOut, " "); got != "id.pem" {
		t.Errorf("left out %q", got)
	}
}

func TestLoneCREndsALine(t *testing.T) {
	t.Parallel()
	key := "subject\r-----BEGIN PRIVATE KEY-----\r" + strings.Repeat("A", 64) + "\r"
	for _, name := range []string{".snakepitignore", ".gitignore", ".dockerignore"} {
		f, err := packing.Scan(folder(t, name+"=# secrets\rcredentials.json\rIcon[\r]\r", "credentials.json", "Icon\r", "id.pem="+key))
		check(t, err)
		if got := strings.Join(f.LeftOut, " "); got != "Icon\r credentials.json id.pem" {
			t.Errorf("%s leaves out %q", name, got)
		}
	}
}

func TestIgnoreFilesWorkTogether(t *testing.T) {
	t.Parallel()
	key := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: make([]byte, 99)}))
	for want, files := range map[string][]string{
		"[m/creds] []": {"m/creds", "m/model", ".dockerignore=m\n**/creds", ".snakepitignore=!m"},
		"[data n] []":  {"../other/x", "data->../other", "n/a/b/c", ".dockerignore=data\nn\n!**/*.md"},
		"[a.json] []":  {"../.git/HEAD", "../.gitignore=*\n!*/\n!*.py", "a.json"},
		"[] [c/id]":    {"c/id=" + key, "c/meant=" + key, ".snakepitignore=!meant\n!c/**"},
	} {
		f, err := packing.Scan(folder(t, files...))
		check(t, err)
		if got := fmt.Sprint(f.LeftOut, f.WithKeys); got != want {
			t.Errorf("left out, and with keys: %s, want %s", got, want)
		}
	}
}

func TestNamedFileIsTheAdapterOfItsProjectOrFolder(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		folder(t, "pyproject.toml=[project]", "sub/a.py", "sub/requirements.txt") + "/sub/a.py":    `adapter: "a.py", requirements: requirements.txt`,
		folder(t, "second.py") + "/second.py":                                                      `adapter: "second.py"`,
		folder(t, "pyproject.toml=[project]", "uv.lock", "src/notes/api.py") + "/src/notes/api.py": `adapter: "src/notes/api.py"`,
		folder(t, "pyproject.toml=[project]", "src/notes/api.py") + "/src/notes/api.py":            `adapter: "src/notes/api.py", project: .`,
		folder(t, "pyproject.toml=[tool.ruff]", "src/notes/api.py") + "/src/notes/api.py":          `adapter: "api.py"`,
	} {
		f, err := packing.Scan(source)
		check(t, err)
		if got := strings.Join(f.Assumed, ", "); got != want {
			t.Errorf("%s runs with %s, want %s", source, got, want)
		}
	}
}
