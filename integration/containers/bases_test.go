//go:build integration && linux

package containers_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const certificates = "/etc/ssl/certs/ca-certificates.crt"

// debianScript unpacks a shell and the C and C++ libraries of the machine's release into the folder $0.
const debianScript = `. /etc/os-release
mmdebstrap --quiet --variant=extract --include=dash,coreutils,sed,libc-bin,libstdc++6 "$VERSION_CODENAME" "$0"
cd "$0"
echo root:x:0:0::/root:/bin/sh >etc/passwd
echo root:x:0: >etc/group
mkdir root`

// bases imports images under the names of a registry's images, which the Dockerfiles start from.
type bases struct {
	*engine

	debian string // the folder with a root file system
}

func (e *engine) newBases() *bases {
	b := &bases{engine: e, debian: filepath.Join(e.folder("0", "755"), "root")}
	e.run("sh", "-ec", debianScript, b.debian)
	return b
}

// addDebian has neither Python nor certificates.
func (b *bases) addDebian(name string) {
	b.add(name, []string{"PATH=/usr/bin:/bin"}, "-C", b.debian, ".")
}

// addPython has the Python of the folder prefix in /usr/local.
func (b *bases) addPython(name, prefix string) {
	env := append(indexVariables(), "PATH=/usr/local/bin:/usr/bin:/bin")
	b.add(name, env, slices.Concat(b.debianWithIndexes(), placed(prefix, "usr/local"))...)
}

// addGo has the machine's Go. Its caches are the machine's too, which build mounts.
func (b *bases) addGo(name string) {
	env := append(indexVariables(), "PATH=/go/bin:/usr/local/go/bin:/usr/local/bin:/usr/bin:/bin", "GOPATH=/go", "GOTOOLCHAIN=local",
		"GOCACHE=/cache/build", "GOMODCACHE=/cache/modules", "GOFLAGS=-trimpath", "GOPROXY="+b.run("go", "env", "GOPROXY"))
	withoutTests := []string{"--exclude=testdata", "--exclude=*_test.go", "--exclude=go/test"}
	b.add(name, env, slices.Concat(withoutTests, b.debianWithIndexes(), placed(b.run("go", "env", "GOROOT"), "usr/local/go"))...)
}

func (b *bases) addMicromamba(name string) {
	path, err := exec.LookPath("micromamba")
	b.check(err)
	b.add(name, nil, append(placed(path, "bin/micromamba"), "--dereference")...)
}

// add imports the archive that tar makes with the given arguments.
func (b *bases) add(name string, env []string, tar ...string) {
	archive := filepath.Join(b.dir, "base.tar")
	b.run(append([]string{"tar", "-cf", archive}, tar...)...)
	command := []string{"import", "--quiet"}
	for _, variable := range env {
		command = append(command, "--change=ENV "+variable)
	}
	b.podman(append(command, archive, "localhost/"+name)...)
	b.check(os.Remove(archive))
}

// placed are the arguments with which tar takes a file or a folder under another name.
func placed(path, name string) []string {
	base := filepath.Base(path)
	return []string{"--transform=s,^" + base + `\b,` + name + ",S", "-C", filepath.Dir(path), base}
}

// debianWithIndexes are the arguments with which tar takes Debian, and the machine's settings for package indexes.
func (b *bases) debianWithIndexes() []string {
	tar := []string{"-C", b.debian, ".", "-C", "/"}
	for _, file := range []string{certificates, "/etc/pip.conf"} {
		if _, err := os.Stat(file); err == nil {
			tar = append(tar, "."+file)
		}
	}
	return tar
}

// indexVariables make the installers trust what the machine trusts, and use its index. Podman passes proxies on by itself.
func indexVariables() []string {
	index := slices.DeleteFunc(os.Environ(), func(variable string) bool { return !strings.HasPrefix(variable, "PIP_INDEX_URL=") })
	return append(index, "SSL_CERT_FILE="+certificates, "PIP_CERT="+certificates, "MAMBA_SSL_VERIFY="+certificates)
}

// build is `podman build` in the folder dir, with the machine's network and Go's caches. It commits no layer between instructions.
func (b *bases) build(dir string, args ...string) {
	b.Helper()
	b.run(b.online().enter(append([]string{
		"env", "-C", dir, "podman", "build", "--pull=never", "--layers=false", "--network=host", "--cgroup-parent=" + b.cgroup + "/build",
		"--volume=" + b.run("go", "env", "GOCACHE") + ":/cache/build", "--volume=" + b.run("go", "env", "GOMODCACHE") + ":/cache/modules",
	}, args...)...)...)
}
